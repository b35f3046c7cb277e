// The handshake of a new connection, until its peer is known.
#pragma once

#include "cluster/authorization.h"
#include "cluster/cluster_name.h"
#include "cluster/dialer.h"
#include "cluster/events.h"
#include "cluster/link.h"
#include "cluster/link_closer.h"
#include "cluster/lost_peers.h"
#include "cluster/mesh_core.h"
#include "cluster/missing_peers.h"
#include "cluster/route_compression.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// Handles CONNECT and INFO, and the agreements that they need.
///
/// Gossip and remembered peers concern servers, not addresses. A new server at the address of a
/// lost one may have been started without routes on purpose. So it joins only by its own routes or
/// by routes that other servers have configured, and not because a server remembers the address.
///
/// Bound:      1024 accepted links with an unknown peer. Above that, the oldest is closed.
/// Source:     docs/internals/spec/route-protocol.md section 1; reference createRoute,
/// processRouteInfo.
class Handshake {
 public:
  /// All arguments are borrowed.
  Handshake(MeshCore& core, LinkCloser& closer, ClusterName& name, RouteCompression& compression,
            LostPeers& lost, MissingPeers& missing)
      : core_(core),
        closer_(closer),
        name_(name),
        compression_(compression),
        lost_(lost),
        missing_(missing),
        authorization_(core, closer) {}

  void BeginAccepted(LinkId id, const Endpoint& remote);
  /// Sends the first INFO of an accepted link, unless that has been done.
  void Greet(Link& link);
  void BeginDialled(LinkId id, Dialer::Reached reached);
  void OnConnect(Link& link, const proto::RouteConnect& connect);
  void OnPasswordChecked(Link& link, const PasswordChecked& event);
  /// Handles each INFO until the link is up. Returns true if the peer is known and the link can be
  /// admitted. Returns false if more must arrive, or if the link has been closed.
  [[nodiscard]] bool OnInfo(Link& link, const proto::RouteInfo& info);
  /// The CONNECT did not arrive in time.
  void OnTimeout(Link& link);
  /// User or password have changed: closes the links of peers that connected with the old ones.
  void ReloadAuthorization();
  /// Repeats the CONNECT of dialled links, so that they stay when their peers stop accepting the
  /// previous one.
  void RenewLogins();

 private:
  void OnAuthorized(Link& link);
  bool MayConnect(Link& link, const proto::RouteConnect& connect);
  bool IsWanted(Link& link, const proto::RouteInfo& info);
  bool IsMember(const std::string& server_id);
  bool LearnPeer(Link& link, proto::RouteInfo info);

  MeshCore& core_;
  LinkCloser& closer_;
  ClusterName& name_;
  RouteCompression& compression_;
  LostPeers& lost_;
  MissingPeers& missing_;
  Authorization authorization_;
};

}  // namespace martlet::cluster
