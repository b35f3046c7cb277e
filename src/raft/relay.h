// What the nodes of one server pass to each other. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "raft/frame.h"
#include "raft/types.h"

namespace martlet::raft {

/// Of a server's nodes, one for each stream shard.
struct ShardPlace {
  unsigned shard = 0;
  unsigned shards = 1;
};

/// From the first node to another, or back.
struct RelayBatch {
  /// What the first node's link to a server has seen.
  struct ServerNews {
    ServerId server = 0;
    bool wakes_groups = false;
    uint64_t silent_ticks = 0;  // for those groups
    bool is_congested = false;
  };

  unsigned from = 0;
  std::vector<Message> messages = {};
  // To the first node.
  std::vector<std::pair<GroupId, bool>> groups = {};  // opened or closed, in their order
  std::vector<std::pair<ServerId, std::string>> notes = {};
  // From it.
  std::vector<ServerNews> servers = {};
  std::vector<std::pair<GroupId, MemberId>> unreachable = {};
};

/// Servers with the same number of shards have each group on the same shard, so their nodes talk
/// in pairs. With any other server only the first node has a link, and it relays for the rest.
///
/// Ownership: its node's.
class Relay {
 public:
  explicit Relay(ShardPlace place) : place_(place) {}

  bool is_first() const { return place_.shard == 0; }
  unsigned shards() const { return place_.shards; }

  RelayBatch& To(unsigned shard) {
    return outgoing_.try_emplace(shard, RelayBatch{.from = place_.shard}).first->second;
  }
  bool has_batches() const { return !outgoing_.empty(); }
  std::map<unsigned, RelayBatch> TakeBatches() { return std::exchange(outgoing_, {}); }

  // On the first node.

  void OnGroup(unsigned shard, GroupId group, bool is_open) {
    if (is_open) {
      shards_[group] = shard;
    } else {
      shards_.erase(group);
    }
  }
  /// Null unless another node has that group.
  RelayBatch* ToOwnerOf(GroupId group) {
    const auto found = shards_.find(group);
    return found == shards_.end() ? nullptr : &To(found->second);
  }
  void TellAll(const RelayBatch::ServerNews& news) {
    for (unsigned shard = 1; shard < place_.shards; ++shard) To(shard).servers.push_back(news);
  }

 private:
  const ShardPlace place_;
  std::map<unsigned, RelayBatch> outgoing_;
  absl::flat_hash_map<GroupId, unsigned> shards_;
};

}  // namespace martlet::raft
