// Timers of one shard: a hierarchical wheel, without a clock of its own.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

namespace martlet::base {

/// One timer, embedded in the object that waits.
///
/// Ownership:  embedded in its owner; its destructor removes it from the wheel.
/// Thread:     its wheel's.
class Timer {
 public:
  /// Creates a timer that calls `owner->*Method()`. During the call it is not armed, and the method
  /// may arm it again.
  template <auto Method, class Owner>
  static Timer Bind(Owner* owner) {
    return Timer(owner, [](void* self) { (static_cast<Owner*>(self)->*Method)(); });
  }
  ~Timer() { Disarm(); }
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  bool armed() const { return previous_ != nullptr; }
  /// The tick at which it fires. Only valid while it is armed.
  uint64_t expires() const { return expires_; }
  void Disarm();

 private:
  friend class TimerWheel;
  using Handler = void (*)(void* owner);
  Timer(void* owner, Handler handler) : owner_(owner), handler_(handler) {}

  void* owner_;
  Handler handler_;
  uint64_t expires_ = 0;
  Timer* next_ = nullptr;
  Timer** previous_ = nullptr;  // the pointer to this timer; null: not armed
};

/// Fires timers when the caller advances the time. Arming and disarming take constant time.
///
/// Ticks are milliseconds, counted from any origin. A timer never fires before its tick.
class TimerWheel {
 public:
  explicit TimerWheel(uint64_t now) : fired_(now), now_(now) {}
  ~TimerWheel();
  TimerWheel(const TimerWheel&) = delete;
  TimerWheel& operator=(const TimerWheel&) = delete;

  /// Arms the timer, or rearms it, for `delay` ticks from now(), at least one.
  void Arm(Timer& timer, uint64_t delay);

  /// Fires all timers due at or before `now`. Handlers may arm and disarm any timer.
  void Advance(uint64_t now);

  /// The next tick at which Advance may have work, or UINT64_MAX if no timer is armed. It may be
  /// too early, but never too late.
  uint64_t NextTick() const { return earliest_; }

  /// Sets the time from which delays count, without firing timers. A loop handles its input between
  /// this call and Advance(), so that a response that has already arrived is in time.
  void SetNow(uint64_t now) { now_ = std::max(now_, now); }

  /// The time of the wheel. In a handler: the tick of its timer, or the time of SetNow() if that is
  /// later.
  uint64_t now() const { return now_; }
  /// The ticks until the timer fires, at least one; 0: it is not armed.
  uint64_t Left(const Timer& timer) const {
    return !timer.armed() ? 0 : timer.expires() > now_ ? timer.expires() - now_ : 1;
  }

 private:
  static constexpr unsigned kBits = 6;
  static constexpr unsigned kSlots = 1U << kBits;
  static constexpr unsigned kLevels = 7;

  void Place(Timer& timer);
  void Fire(unsigned slot);
  void Cascade(unsigned level);
  uint64_t FindEarliest() const;

  uint64_t fired_;  // timers up to this tick have fired; never after now_
  uint64_t now_;
  uint64_t earliest_ = UINT64_MAX;  // no timer needs attention before this tick
  std::array<std::array<Timer*, kSlots>, kLevels> slots_{};
};

}  // namespace martlet::base
