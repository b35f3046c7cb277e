// Divides a run of messages among the members of a queue group. Pure.
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/random.h"
#include "delivery/subscription.h"

namespace martlet::delivery {

/// Draws a member for each message as if it came alone, then sorts the messages by member. It keeps
/// its memory from one run to the next.
class QueueDraw {
 public:
  /// A member of this shard, or all members on another shard or server.
  struct Share {
    Subscription* member;  // null: on another shard, or server
    unsigned shard;
    subject::RouteKey route;  // 0: of this server
    uint32_t weight;
    uint32_t messages = 0;
    uint32_t first = 0;  // of its picks
  };

  void Clear() {
    shares_.clear();
    if (!routes_.empty()) routes_.clear();
  }
  void Add(const Share& share) { shares_.push_back(share); }
  /// A route has one share for all its filters, or the messages on it would change places.
  void AddRoute(subject::RouteKey route, uint32_t weight);
  uint32_t size() const { return static_cast<uint32_t>(shares_.size()); }

  /// Call it once after Clear() and Add(). REQUIRES: there are shares, and the first
  /// `local_members` have the weight 1.
  std::span<const Share> Draw(uint32_t messages, uint32_t local_members, base::Random& random);
  /// The numbers of the share's messages, in ascending order.
  const uint32_t* picks(const Share& share) const { return picks_.data() + share.first; }

 private:
  std::vector<Share> shares_;
  absl::flat_hash_map<subject::RouteKey, uint32_t> routes_;  // their places in `shares_`
  std::vector<uint32_t> drawn_;  // for each message, the share it goes to
  std::vector<uint32_t> picks_;  // numbers of messages, by share
};

}  // namespace martlet::delivery
