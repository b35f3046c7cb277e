// Timers whose handlers run in the turn of their stream.
#pragma once

#include <cstdint>

#include "base/timer_wheel.h"
#include "jetstream/work_list.h"

namespace martlet::jetstream {

struct Context;
class Timers;

/// As base::Timer. It counts as armed until its handler is called, which may be long after its time
/// if the stream waits for the disk.
class Timer {
 public:
  template <auto Method, class Owner>
  static Timer Bind(Owner* owner) {
    return {owner, [](void* self) { (static_cast<Owner*>(self)->*Method)(); }};
  }

  bool armed() const { return wheel_timer_.armed() || due_.linked(); }
  void Disarm() {
    wheel_timer_.Disarm();
    due_.Unlink();
  }

 private:
  friend Timers;
  using Handler = void (*)(void* owner);

  Timer(void* owner, Handler handler) : owner_(owner), handler_(handler) {}
  void OnDue();

  void* const owner_;
  const Handler handler_;
  Timers* timers_ = nullptr;
  base::Timer wheel_timer_ = base::Timer::Bind<&Timer::OnDue>(this);
  WorkList<Timer>::Entry due_{*this};
};

/// The timers of one context, on the wheel of its shard. Times are milliseconds.
class Timers {
 public:
  Timers(Context& context, base::TimerWheel& wheel) : context_(context), wheel_(wheel) {}

  uint64_t now() const { return wheel_.now(); }
  void Arm(Timer& timer, uint64_t delay) {
    timer.due_.Unlink();
    timer.timers_ = this;
    wheel_.Arm(timer.wheel_timer_, delay);
  }
  bool has_due() { return !due_.empty(); }
  void RunDue() {
    due_.Drain([](Timer& timer) { timer.handler_(timer.owner_); });
  }

 private:
  friend Timer;

  Context& context_;
  base::TimerWheel& wheel_;
  WorkList<Timer> due_;
};

}  // namespace martlet::jetstream
