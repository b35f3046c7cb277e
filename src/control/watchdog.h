// Tells the service manager that every shard still runs.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "base/timer_wheel.h"

namespace martlet::control {

/// Asks all shards for a pulse once in each period. A shard that hangs does not answer, so the
/// service manager hears nothing and acts. A new round begins only when the last one is complete.
///
/// Thread:     the control shard's.
class Watchdog {
 public:
  Watchdog(base::TimerWheel& timers, unsigned shards, std::function<void()> ask_shards)
      : timers_(timers), shards_(shards), ask_shards_(std::move(ask_shards)) {}

  /// Does nothing if the period is 0.
  void Start(uint64_t period_ms) {
    period_ms_ = period_ms;
    if (period_ms_ > 0) timers_.Arm(timer_, period_ms_);
  }
  void Stop() { timer_.Disarm(); }
  /// Counts the answer of one shard. Returns true when all have answered.
  bool OnPulse() { return --pulses_missing_ == 0; }

 private:
  void OnTimer() {
    if (pulses_missing_ == 0) {
      pulses_missing_ = shards_;
      ask_shards_();
    }
    timers_.Arm(timer_, period_ms_);
  }

  base::TimerWheel& timers_;
  const unsigned shards_;
  const std::function<void()> ask_shards_;
  uint64_t period_ms_ = 0;
  unsigned pulses_missing_ = 0;
  base::Timer timer_ = base::Timer::Bind<&Watchdog::OnTimer>(this);
};

}  // namespace martlet::control
