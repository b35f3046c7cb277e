// The parts of a mesh, and the order in which they handle events.
#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "cluster/advertised_urls.h"
#include "cluster/cluster_name.h"
#include "cluster/duplicates.h"
#include "cluster/events.h"
#include "cluster/gossip.h"
#include "cluster/handshake.h"
#include "cluster/introductions.h"
#include "cluster/isolation.h"
#include "cluster/link.h"
#include "cluster/link_closer.h"
#include "cluster/lost_peers.h"
#include "cluster/membership_audit.h"
#include "cluster/mesh.h"
#include "cluster/mesh_core.h"
#include "cluster/mesh_readiness.h"
#include "cluster/missing_peers.h"
#include "cluster/peers.h"
#include "cluster/pinned_accounts.h"
#include "cluster/pool_repair.h"
#include "cluster/redial.h"
#include "cluster/registration.h"
#include "cluster/route_compression.h"
#include "cluster/route_failures.h"
#include "cluster/stream_host.h"
#include "cluster/wrong_port.h"

namespace martlet::cluster {

/// Passes each event to the parts that handle it, in their order. A part knows the core and the
/// parts above it in the list of members. Calls to a lower part go through this class.
class Mesh::State {
 public:
  State(Settings settings, uint64_t seed);

  /// Each call of the mesh starts with Begin() and ends with End().
  MeshCore& core() { return core_; }
  void End();

  void Start();
  void OnTimer();
  uint64_t NextTimer();
  void ForgetHearsay();
  void Reload(Settings settings);
  void EnterLameDuck();
  void Stop();

  void Export(uint64_t now_ms, handover::Writer& out) const;
  void Import(handover::Reader& in);
  void Resume();

  void On(const Resolved& event);
  void On(const Dialed& event);
  void On(const DialFailed& event);
  void On(const Accepted& event);
  void On(const ConnectCame& event);
  void On(const PasswordChecked& event);
  void On(const InfoCame& event);
  void On(const ErrorCame& event);
  void On(const PongCame& event);
  void On(const RoundTrip& event);
  void On(const LinkClosed& event);
  void On(const OwnStreams& event) { stream_host_.OnOwnStreams(event.any); }
  void On(const StoreRecordSaved&) { stream_host_.OnRecordSaved(); }
  void On(const IncarnationsSaved& event) { stream_host_.OnIncarnationsSaved(event.is_durable); }
  void On(const ReplicasWanted&) { stream_host_.OnReplicasWanted(); }

  const MembershipAudit& audit() const { return audit_; }
  const RouteFailures& failures() const { return failures_; }
  const StreamHost& stream_host() const { return stream_host_; }
  Introductions& introductions() { return introductions_; }
  std::vector<GatewayNews> TakeGatewayNews() { return std::exchange(gateway_news_, {}); }

 private:
  friend class MeshSurgery;

  void OnFirstInfo(Link& link, const proto::RouteInfo& info);
  void OnLaterInfo(Link& link, const proto::RouteInfo& info);
  void OnGatewayNews(const Link& link, const proto::RouteInfo& info);
  void OnPeerChanged(Link& link, const proto::RouteInfo& info);
  void LearnAddresses(Link& link, Peer& peer, const proto::RouteInfo& info);
  void Admit(Link& link);
  void OnUp(Link& link);
  void RememberGivenUp();
  void CloseRemovedRoutes(const Settings& before);
  void ReloadPermissions();

  MeshCore core_;
  LostPeers lost_;
  MissingPeers missing_;
  RouteFailures failures_;
  Gossip gossip_;
  AdvertisedUrls urls_;
  PoolRepair repair_;
  MembershipAudit audit_;
  LinkCloser closer_;
  Redial redial_;
  WrongPort wrong_port_;
  ClusterName name_;
  RouteCompression compression_;
  PinnedAccounts accounts_;
  Duplicates duplicates_;
  Registration registration_;
  Handshake handshake_;
  Isolation isolation_;
  Introductions introductions_;
  MeshReadiness readiness_;
  StreamHost stream_host_;
  std::vector<GatewayNews> gateway_news_;  // the caller takes it after each event
};

}  // namespace martlet::cluster
