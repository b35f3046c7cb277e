// Accounts with their own connections, and the assignment of the others to the pool.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "cluster/exported_values.h"
#include "cluster/link.h"
#include "cluster/link_closer.h"
#include "cluster/mesh_core.h"
#include "cluster/peers.h"
#include "cluster/pool_repair.h"
#include "handover/fields.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// A reload can pin accounts while the cluster is running. The peers are asked first: each forgets
/// the interest that it received for these accounts on the pool, and answers. The new connections
/// are dialled after all answers, or after two seconds.
///
/// Bound:      1024 accounts requested by peers.
/// Source:     docs/internals/spec/route-protocol.md section 8.5; reference
/// reloadClusterPoolAndAccounts.
class PinnedAccounts {
 public:
  PinnedAccounts(MeshCore& core, LinkCloser& closer, PoolRepair& repair);

  /// Returns the accounts of its slot that `link` does not carry: see Register.
  std::vector<std::string> Without(const Link& link, const Peer& peer) const;
  /// The accounts of `link`, or the permissions of its peer, have changed.
  void Reassign(const Link& link, const Peer& peer);

  /// Applies new settings: pinned accounts, and the size of the pool.
  void Reload(const Settings& before);
  /// Handles a request or an answer of a peer.
  void OnInfo(const Link& link, proto::RouteInfo info);
  void OnTimer();
  uint64_t NextTimer() const { return until_ms_; }
  void Stop() { until_ms_ = UINT64_MAX; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, const TimeShift& times);

 private:
  void Refresh();
  void ReassignAll(const Peer& peer);
  void Ask(const std::vector<std::string>& accounts);
  void Finish();

  MeshCore& core_;
  LinkCloser& closer_;
  PoolRepair& repair_;
  std::set<std::string> requested_;  // by peers

  // The pending request.
  std::string request_;
  std::vector<std::string> accounts_;
  size_t answers_missing_ = 0;
  uint64_t until_ms_ = UINT64_MAX;
  uint64_t requests_ = 0;  // number so far
};

}  // namespace martlet::cluster
