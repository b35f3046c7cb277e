// The logs of all shards of a server, while no node runs.
#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include <absl/functional/function_ref.h>

#include "raft/types.h"
#include "store/disk.h"

namespace martlet::raft {

/// Nothing: it is unknown, and the member stays in its log if that remains.
using ShardOfGroup = absl::FunctionRef<std::optional<unsigned>(GroupId)>;
using GroupShards = std::map<GroupId, unsigned>;

/// Whether any shard but the first has a log. Nothing: the disk says why.
std::optional<bool> HasShardLogs(store::Disk& disk);

/// Whether the first shard has no log at all.
bool IsLogMissing(store::Disk& disk);
/// For a store that is known to have had one: no member with a state may then take part as if it
/// had never voted. False: the disk says why.
bool MarkLogLost(store::Disk& disk, uint64_t seed);

/// Records a Doubt for each member, if the page cache in which they may have held entries is gone.
/// No node may load before it has succeeded. False: the disk says why.
bool NoticeLostCache(store::Disk& disk, uint64_t seed);

/// Moves each member into the log of its shard, and removes the logs of shards beyond `shards`. It
/// may be interrupted and repeated, also with other arguments, but no node may load before it has
/// succeeded. Returns where the unknown groups are. Nothing: the disk says why.
std::optional<GroupShards> DistributeLogs(store::Disk& disk, unsigned shards, ShardOfGroup shard_of,
                                          uint64_t seed);

/// At a clean stop. Syncs the held entries of all logs, so that the page cache may be lost without
/// a Doubt. False: the disk says why.
bool EndHolding(store::Disk& disk, uint64_t seed);

}  // namespace martlet::raft
