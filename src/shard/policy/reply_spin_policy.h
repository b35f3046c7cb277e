// Whether a shard that has woken another one spins for its reply.
#pragma once

#include <algorithm>
#include <cstdint>

namespace martlet::shard {

/// Decides by the rate of such round trips. Pure: it reads no clock.
///
/// A request between two shards has two more wake-ups than one within a shard. Spinning saves one
/// of them, and keeps the CPU from going idle. That costs CPU time, so it is tried only while
/// nearly every wake-up is answered at once, and lasts only while the round trips then come faster.
/// They do if clients wait for each reply, and not if messages come at a rate of their own, or if
/// the spin takes the CPU from somebody who is needed for the reply.
///
/// Thread: its shard's.
class ReplySpinPolicy {
 public:
  static constexpr int64_t kSpinNs = 100'000;
  static constexpr uint64_t kWindowNs = 10'000'000;

  /// How long a shard that has just woken another one looks for work before it sleeps; may be 0.
  int64_t Budget(uint64_t now_ns) const {
    return spins_ && now_ns - begin_ns_ < 2 * kWindowNs ? kSpinNs : 0;
  }
  /// Work came `gap_ns` after such a shard fell idle.
  void OnWork(uint64_t now_ns, uint64_t gap_ns, bool is_from_shard) {
    ++waits_;
    if (is_from_shard && gap_ns <= kSpinNs) ++replies_;
    if (now_ns - begin_ns_ >= kWindowNs) EndWindow(now_ns);
  }

 private:
  static constexpr uint64_t kRateMin = 3000;  // round trips per second
  static constexpr uint64_t kRepliedPercent = 90;
  static constexpr uint64_t kGainPercent = 110;
  static constexpr uint32_t kPaidWindowsMin = 4;    // fewer may be chance
  static constexpr uint32_t kPaidWindowsMax = 256;  // then the rate at rest is measured anew
  static constexpr uint32_t kPauseWindowsMax = 512;

  void EndWindow(uint64_t now_ns) {
    const uint64_t rate = replies_ * 1'000'000'000 / (now_ns - begin_ns_);
    const bool gets_replies = rate >= kRateMin && replies_ * 100 >= waits_ * kRepliedPercent;
    begin_ns_ = now_ns;
    waits_ = replies_ = 0;
    if (!spins_) {
      if (!gets_replies || --until_trial_ > 0) return;
      spins_ = true;
      rest_rate_ = rate;
      paid_windows_ = 0;
    } else if (!gets_replies || rate * 100 < rest_rate_ * kGainPercent ||
               ++paid_windows_ == kPaidWindowsMax) {
      spins_ = false;
      pause_windows_ =
          paid_windows_ >= kPaidWindowsMin ? 1 : std::min(pause_windows_ * 2, kPauseWindowsMax);
      until_trial_ = pause_windows_;
    }
  }

  bool spins_ = false;
  uint64_t begin_ns_ = 0;  // of the window
  uint64_t waits_ = 0;
  uint64_t replies_ = 0;
  uint64_t rest_rate_ = 0;
  uint32_t paid_windows_ = 0;
  uint32_t pause_windows_ = 1;
  uint32_t until_trial_ = 1;
};

}  // namespace martlet::shard
