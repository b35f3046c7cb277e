// Lame duck mode: decides when the next client is closed, and on which shard.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/random.h"
#include "base/timer_wheel.h"
#include "ops/lame_duck.h"

namespace martlet::control {

/// Waits for the grace period, then closes the clients in batches with random pauses, so that they
/// do not all reconnect at once.
///
/// Thread:     the control shard's.
/// Source:     docs/internals/spec/client-protocol.md section 10; reference lameDuckMode.
class LameDuck {
 public:
  struct Schedule {
    std::vector<int64_t> clients;  // by shard; not empty
    ops::LameDuckPace pace;
  };
  struct Handlers {
    std::function<Schedule()> grace_over;
    std::function<void(unsigned shard)> close_one;
    std::function<void()> finished;
  };

  LameDuck(base::TimerWheel& timers, uint64_t seed, Handlers handlers)
      : timers_(timers), random_(seed), handlers_(std::move(handlers)) {}

  void Begin(std::chrono::nanoseconds grace);
  /// No handler is called after this.
  void Cancel();
  bool begun() const { return begun_; }

 private:
  void OnGraceOver();
  void CloseBatch();

  base::TimerWheel& timers_;
  base::Random random_;
  const Handlers handlers_;
  bool begun_ = false;
  Schedule left_{};
  base::Timer grace_timer_ = base::Timer::Bind<&LameDuck::OnGraceOver>(this);
  base::Timer close_timer_ = base::Timer::Bind<&LameDuck::CloseBatch>(this);
};

}  // namespace martlet::control
