// How long a tick of Raft lasts on a server that lacks CPU. Pure.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "raft/node.h"

namespace martlet::jetstream {

/// A server whose turns take longer than the timeouts loses its groups, and the elections make its
/// turns longer still. So each server tells the others the tick that it can keep up with, and all
/// use the longest. One late tick alone, as after a pause of the process, changes nothing.
class TickPace {
 public:
  static constexpr uint64_t kLongestMs = 1000;
  static constexpr uint64_t kPeriodMs = 5000;

  /// A tick has come `late_ms` after its time.
  void OnTick(uint64_t now_ms, uint64_t late_ms) {
    if (now_ms >= period_ends_ms_) {
      before_ = now_ms < period_ends_ms_ + kPeriodMs ? latest_ : Worst{};
      latest_ = {};
      period_ends_ms_ = now_ms + kPeriodMs;
    }
    latest_ = {std::max(latest_[0], late_ms), std::max(latest_[1], std::min(latest_[0], late_ms))};
  }

  /// Twice the second greatest delay of the last one or two periods.
  uint64_t wanted_ms() const {
    const uint64_t late_ms = std::max({latest_[1], before_[1], std::min(latest_[0], before_[0])});
    return Bounded(2 * late_ms);
  }
  static uint64_t Bounded(uint64_t tick_ms) {
    return std::clamp(tick_ms, raft::Node::kTickMs, kLongestMs);
  }

 private:
  using Worst = std::array<uint64_t, 2>;  // the greatest first

  Worst latest_{};
  Worst before_{};
  uint64_t period_ends_ms_ = 0;
};

}  // namespace martlet::jetstream
