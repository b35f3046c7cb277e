// Notices that the time of day was set back. Pure.
#pragma once

#include <cstdint>
#include <utility>

#include "jetstream/settings.h"

namespace martlet::jetstream {

/// The deadlines of pull requests and heartbeats are times of day, because replicas and upgrades
/// pass them on. But their clients count durations, so the deadlines must move with the clock.
///
/// Thread: its owner's.
class ClockWatch {
 public:
  /// By how much since the last call, or 0. `timers_ms` is of a clock that nobody sets.
  int64_t TakeStepBack(int64_t now_ns, uint64_t timers_ms) {
    const int64_t offset_ns = now_ns - static_cast<int64_t>(timers_ms) * kMillisecondNs;
    const int64_t step_ns = std::exchange(offset_ns_, offset_ns) - offset_ns;
    return step_ns > kNoiseNs ? step_ns : 0;
  }

 private:
  // The clock of timers stands still during a turn. A longer turn only ends a request early.
  static constexpr int64_t kNoiseNs = 250 * kMillisecondNs;

  int64_t offset_ns_ = 0;
};

}  // namespace martlet::jetstream
