// Detects when the configured mesh is complete for the first time.
#pragma once

#include <string>
#include <vector>

#include "base/url.h"
#include "cluster/link.h"
#include "cluster/mesh_core.h"
#include "cluster/peers.h"
#include "cluster/pool_repair.h"
#include "handover/fields.h"

namespace martlet::cluster {

/// Not in the reference: docs/clusters.md, accept_after_mesh.
class MeshReadiness {
 public:
  MeshReadiness(MeshCore& core, const PoolRepair& repair) : core_(core), repair_(repair) {}

  /// Starts to wait for all configured routes. Until they are complete, each link that comes up
  /// must answer a PING.
  void Await();
  bool awaited() const { return !routes_.empty(); }
  /// A dialled link has learnt the identity of its peer. This can be this server itself, or one
  /// that is already known by another address.
  void OnReached(const Link& link);
  /// Emits MeshStands when the mesh is complete.
  void Check();

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);
  /// Repeats MeshStands if the mesh was complete before the upgrade.
  void Resume();

 private:
  struct Route {
    base::Url url;
    std::string peer_id;  // the server that it reached; empty: none yet
  };

  bool Stands(const Route& route) const;
  bool HasAnswered(const Peer& peer) const;

  MeshCore& core_;
  const PoolRepair& repair_;
  std::vector<Route> routes_;  // until the mesh is complete
};

}  // namespace martlet::cluster
