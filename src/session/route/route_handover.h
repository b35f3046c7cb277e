// Passes the session of a route on to the binary that replaces this one.
#pragma once

#include <cstdint>

#include "handover/fields.h"
#include "session/peer.h"

namespace martlet::session {

class RouteSession;

/// The peer notices only a pause: both byte streams go on where they stopped, and its interest
/// stays. What it has been told is part of the shard's LocalInterest.
///
/// The publishers that a route holds are not passed on: their next messages hold them again. Nor is
/// a replay of interest that a check has asked for, because the next checks ask again.
///
/// Thread: the route's shard.
class RouteHandover {
 public:
  /// What it takes to construct the session.
  struct Identity {
    uint64_t id = 0;
    Peer peer;
    bool solicited = false;
  };

  /// Whether its handshake is over and it is not about to end.
  static bool CanStay(const RouteSession& route);
  /// Takes the route's unsent output. REQUIRES: CanStay(route), and no send is in flight.
  static void Export(RouteSession& route, handover::Writer& out);

  static Identity ImportIdentity(handover::Reader& in);
  /// After ImportIdentity(), and instead of Start(). Also after a failure, the session must be
  /// detached before it is destroyed.
  static void Import(RouteSession& route, handover::Reader& in);

 private:
  static void ExportPings(const RouteSession& route, handover::Writer& out);
  static void ImportPings(RouteSession& route, handover::Reader& in);
};

}  // namespace martlet::session
