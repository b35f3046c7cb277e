// Which routes and uplinks may still bring messages from before an election. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <tuple>

#include "delivery/shard_messages.h"

namespace martlet::shard {

/// A server that knows two leaders of a stream sends each publish to both. If the route to the old
/// one holds it back until that is elected again, it would be stored twice. The same goes for
/// a hub, which sends to each member over that one's uplink.
///
/// Thread: that of the stream shard.
/// Bound:  one entry for each fence and route until its PONG; a route without PONGs is closed.
class RouteFences {
 public:
  /// No client or route of that shard has passed the fence until it answers.
  void Await(unsigned shard, uint64_t fence) { awaited_.emplace(shard, 0, fence); }
  void OnRecord(const delivery::RouteFenceRecord& record) {
    const Key key = {record.shard, record.route, record.fence};
    if (record.step == delivery::RouteFenceRecord::Step::kAwaited) {
      awaited_.insert(key);
    } else {
      awaited_.erase(key);
    }
  }
  /// Whether all shards and routes have passed that fence and the earlier ones.
  bool AllPassed(uint64_t fence) const {
    return std::ranges::all_of(awaited_, [&](const Key& key) { return std::get<2>(key) > fence; });
  }
  /// The last fence that a message from this connection is known to be behind.
  uint64_t Passed(unsigned shard, uint64_t route) const {
    return awaited_.empty() ? UINT64_MAX
                            : std::min(BeforeFirst(shard, 0), BeforeFirst(shard, route));
  }

 private:
  using Key = std::tuple<unsigned, uint64_t, uint64_t>;  // shard, route and fence

  uint64_t BeforeFirst(unsigned shard, uint64_t route) const {
    const auto first = awaited_.lower_bound({shard, route, 0});
    const bool has_any = first != awaited_.end() && *first < Key(shard, route + 1, 0);
    return has_any ? std::get<2>(*first) - 1 : UINT64_MAX;
  }

  std::set<Key> awaited_;
};

}  // namespace martlet::shard
