// What this server's JetStream is in its cluster: a member, the single holder, or neither.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "cluster/founding.h"
#include "cluster/link.h"
#include "cluster/mesh_core.h"
#include "cluster/store_owner.h"
#include "cluster/stream_neighbours.h"
#include "handover/fields.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// Runs Founding on the routes of the mesh. Where that founds no cluster, JetStream runs on one
/// server, and clients of the others reach it through the routes:
///
/// - A server that has streams serves them once its OwnerCheck agrees. Any other waits briefly, and
///   stands aside if another server in the cluster serves JetStream.
/// - A server that stands aside for one with streams records that on its disk. If it is started
///   alone, it still waits for that server, so that no client creates a stream a second time.
///
/// Servers that disagree keep their routes, but their engines take no messages from each other.
///
/// Source: docs/internals/founding.md.
class StreamHost {
 public:
  explicit StreamHost(MeshCore& core);

  void Start();
  /// This server has its first stream, or has deleted its last.
  void OnOwnStreams(bool any);
  void OnRecordSaved();
  void OnIncarnationsSaved(bool is_durable) { owner_.OnSaved(is_durable); }
  void OnReplicasWanted() { founding_.Want(); }
  void OnReached(const Link& link) { neighbours_.OnReached(link); }
  /// A Martlet says what it has.
  void OnInfo(const Link& link, const proto::RouteInfo& info) { neighbours_.OnInfo(link, info); }
  /// Ends each call of the mesh: servers may have come or gone.
  void Check();
  uint64_t NextTimer() const;

  StreamHostView view() const;
  /// Whether the JetStream of this cluster is that of nats-servers.
  bool relays() const { return relay_.on; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);
  /// Instead of Start(). The new stream shard knows only what is on its disk, so it is told all
  /// again.
  void Resume();

 private:
  enum class Role : uint8_t { kOff, kUndecided, kHere, kElsewhere, kMember };
  using Claim = StreamNeighbours::Claim;

  bool NeedsCheck() const;
  void CheckOwner();
  void Serve();
  void StopServing();
  void RemindOfHolder();
  void StepFounding();
  void Judge();
  const StreamNeighbours::Others::value_type* FirstHolder() const;
  void BeUndecided();
  void BeHere();
  void StandAside(const std::string& name, bool some);
  void Relay();
  std::string Refusal() const;
  void TellEngine();
  bool IsHolderAway() const;
  std::string WaitingReason() const;
  void LogWaiting();

  MeshCore& core_;
  const StreamsAtStart at_start_;
  StreamNeighbours neighbours_;
  Founding founding_;
  OwnerCheck owner_;
  bool is_verified_ = true;    // false: the store may be a copy, and the role is kUndecided
  bool is_stopped_ = false;    // the engine has been told so
  bool records_move_ = false;  // the owner file is being replaced
  Role role_ = Role::kOff;
  bool some_ = false;  // of this server's streams
  uint64_t decides_at_ms_ = UINT64_MAX;
  std::string elsewhere_;        // the server for which this one stands aside
  bool some_elsewhere_ = false;  // it has streams
  RelayStreamRequests relay_;
  std::string conflict_;
  std::optional<StreamRoutes> told_engine_;
  std::string logged_obstacle_;
  uint64_t logs_at_ms_ = UINT64_MAX;
};

}  // namespace martlet::cluster
