// Announcements between servers, about other servers and about their own changes.
#pragma once

#include "cluster/link.h"
#include "cluster/mesh_core.h"
#include "cluster/missing_peers.h"
#include "cluster/peers.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// Connects to servers that peers announce, and announces new peers to the others. Source:
/// docs/internals/spec/cluster-behaviour.md section 4.
class Gossip {
 public:
  Gossip(MeshCore& core, MissingPeers& missing) : core_(core), missing_(missing) {}

  /// `teller` has announced another server. Returns false if that server, and so the teller,
  /// belongs to a different cluster permanently.
  [[nodiscard]] bool Learn(const Link& teller, const proto::RouteInfo& info);
  /// Announces a new peer to the others, either now or in OnPong().
  void Announce(Link& newcomer);
  /// The server behind `link` has shown with a PONG that it accepts this server.
  void OnPong(Link& link);
  /// Announces all other servers to `peer` again, because a broken connection may have lost gossip.
  /// The peer ignores what it knows already.
  void Repeat(const Peer& peer);
  /// Sends this server's INFO to each peer again.
  void TellOwnInfo(bool lame_duck);

 private:
  void Forward(const Link& newcomer);
  bool IsConfigured(const proto::RouteInfo& info) const;
  static bool IsToBeForwarded(const Link& newcomer);
  bool MayHaveMissed(const Link& newcomer, const Peer& peer) const;

  MeshCore& core_;
  MissingPeers& missing_;
};

}  // namespace martlet::cluster
