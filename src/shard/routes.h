// The routes of one shard.
#pragma once

#include <absl/container/flat_hash_map.h>

#include <martlet/options.h>

#include "cluster/events.h"
#include "shard/control_messages.h"

namespace martlet::shard {

class RouteConnection;
class Shard;

/// Adopts the sockets of routes, performs the control shard's actions on them, and reports their
/// events.
///
/// Thread: its shard's.
class Routes {
 public:
  explicit Routes(Shard& shard) : shard_(shard) {}

  /// The socket is one of a route from now on; the shard owns the connection.
  RouteConnection* Adopt(const AdoptRouteRecord& record);
  /// Owns the action.
  void Perform(const RouteActionRecord& record);
  void Tell(cluster::Event event);
  void Forget(RouteConnection& connection);
  /// Closes the routes that a reload has taken out of `pinned_certs`.
  void OnSettings(const ClusterOptions& before);
  /// All of them, for the end of the server.
  void CloseAll();

 private:
  struct Performer;

  Shard& shard_;
  absl::flat_hash_map<cluster::LinkId, RouteConnection*> links_;  // that are still in the books
};

}  // namespace martlet::shard
