// Which gateways may still hold deliveries of a leader that hands over. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "subject/filter.h"

namespace martlet::shard {

/// Unlike RouteFences, these do not wait for each other, so a link that hangs delays only the
/// streams that deliver through it.
///
/// Thread: that of the stream shard.
/// Bound:  one entry for each PING until its PONG; a link without PONGs is closed.
class GatewayFences {
 public:
  /// The result expires when all these links have answered.
  std::weak_ptr<void> Add(const std::vector<subject::RouteKey>& links) {
    const auto fence = std::make_shared<char>();
    for (const subject::RouteKey link : links) unsent_[link].push_back(fence);
    return fence;
  }
  /// Calls `send(link, number)` once for each link of the new fences.
  template <class Send>
  void Flush(Send&& send) {
    if (unsent_.empty()) return;
    for (auto& [link, fences] : std::exchange(unsent_, {})) {
      awaited_[++last_ping_] = std::move(fences);
      send(link, last_ping_);
    }
  }
  void OnPong(uint64_t number) { awaited_.erase(number); }

 private:
  using Fences = std::vector<std::shared_ptr<void>>;

  std::map<subject::RouteKey, Fences> unsent_;
  std::map<uint64_t, Fences> awaited_;
  uint64_t last_ping_ = 0;
};

}  // namespace martlet::shard
