// Compares the known members of two servers.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/alarms.h"
#include "cluster/gossip.h"
#include "cluster/link.h"
#include "cluster/mesh_core.h"
#include "cluster/missing_peers.h"
#include "handover/fields.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// Martlets regularly send each other a checksum of all servers that they know, and compare it.
///
/// Gossip is sent only once, when a server joins. If a broken network delays it, it can arrive
/// after the servers that it should have connected have received all their gossip. In the reference
/// these two servers then never learn of each other. A lasting difference means such a gap, or a
/// server that one of the two cannot reach. In that case all peers are announced again, and the log
/// has a line about it.
class MembershipAudit {
 public:
  MembershipAudit(MeshCore& core, Gossip& gossip, MissingPeers& missing)
      : core_(core), gossip_(gossip), missing_(missing) {}

  /// Starts to send checksums to the new peer behind `link`.
  void Begin(const Link& link);
  /// The same after an upgrade. The first one goes at once, because it tells the new version.
  void Resume(const Link& link);
  void End(const std::string& peer_id) { due_.Clear(peer_id); }
  /// The server has no connection left.
  void Forget(const std::string& peer_id) { findings_.erase(peer_id); }
  void Stop() { due_.ClearAll(); }

  /// A checksum from the peer has arrived.
  void OnSum(const Link& link, const proto::RouteInfo& info);
  void OnTimer();
  uint64_t NextTimer() const { return due_.next(); }

  /// How often a peer was found to know other servers.
  uint64_t differences() const { return differences_; }

  /// Only that count. The checks begin again.
  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  struct Findings {
    std::string difference;      // both sums of the last check; empty: they were equal
    uint64_t repeated = 0;       // consecutive checks with this difference
    uint64_t next_check_ms = 0;  // earlier checks do not count
  };

  uint64_t Sum() const;
  void TellSum(const std::string& peer_id);

  MeshCore& core_;
  Gossip& gossip_;
  MissingPeers& missing_;
  Alarms<std::string> due_;                   // by server id
  std::map<std::string, Findings> findings_;  // by server id
  uint64_t differences_ = 0;
};

}  // namespace martlet::cluster
