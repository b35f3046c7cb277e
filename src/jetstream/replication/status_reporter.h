// What a server tells the others of itself.
#pragma once

#include <string>

#include "jetstream/engine_context.h"
#include "jetstream/replication/notes.h"
#include "jetstream/replication/shard_team.h"

namespace martlet::jetstream {

class Cluster;

/// Each shard reports its part to the first one, which sends the sum to all servers.
///
/// Ownership: its cluster's.
/// Thread:    that of the engine.
class StatusReporter {
 public:
  StatusReporter(Cluster& cluster, EngineContext& engine) : cluster_(cluster), engine_(engine) {}

  /// The next Work() reports.
  void MarkOutdated() { is_outdated_ = true; }
  void Work();
  note::AccountUsage OwnUsage(const std::string& account) const;

  // Only on the first shard.
  /// Of all shards. REQUIRES: the cluster is started.
  ShardStatus ServerStatus() const;
  void OnShardStatus(unsigned shard, const ShardStatus& status);

 private:
  ShardStatus OwnStatus() const;
  void SendStatus();
  /// Gives a shard that has just started all that the first one has shared.
  void Introduce(unsigned shard);

  Cluster& cluster_;
  EngineContext& engine_;
  base::MemoryLevel memory_level_ = base::MemoryLevel::kEnough;
  bool is_outdated_ = true;
};

}  // namespace martlet::jetstream
