// How long a sleeping shard of the throughput profile collects work.
#pragma once

#include <cstdint>
#include <utility>

namespace martlet::shard {

/// Chooses between a short and a long time by counting messages. Pure: it reads no clock.
///
/// A wake-up costs as much CPU time as a dozen messages, so a steady stream is cheaper with the
/// long time. But sparse messages, and clients that wait for their answers, bring no more messages
/// in it and would only be delayed. So the long time stays only while it yields larger batches.
///
/// Thread: its shard's.
class BatchPolicy {
 public:
  static constexpr uint32_t kShortUsec = 50;
  static constexpr uint32_t kLongUsec = 110;
  static constexpr uint32_t kSleepsInWindow = 32;
  /// Windows after which the other time is tried again.
  static constexpr uint32_t kWindowsMax = 64;

  /// Returns the time for the coming sleep. `messages`: in and out since the start.
  uint32_t OnSleep(uint64_t messages) {
    if (++sleeps_ == kSleepsInWindow) {
      sleeps_ = 0;
      EndWindow(messages - std::exchange(begin_messages_, messages));
    }
    return is_long_ ? kLongUsec : kShortUsec;
  }

 private:
  static constexpr uint64_t kMessagesMin = uint64_t{8} * kSleepsInWindow;
  static constexpr uint64_t kGainPercent = 140;

  void EndWindow(uint64_t messages) {
    if (is_long_) {
      const bool pays = messages * 100 >= short_messages_ * kGainPercent;
      if (pays && ++long_windows_ < kWindowsMax) return;
      // A dip in a stream that has paid so far needs no pause.
      pause_windows_ = long_windows_ == 0 ? kWindowsMax : 0;
      is_long_ = false;
    } else if (pause_windows_ > 0) {
      --pause_windows_;
    } else if (messages >= kMessagesMin) {
      short_messages_ = messages;
      long_windows_ = 0;
      is_long_ = true;
    }
  }

  bool is_long_ = false;
  uint32_t sleeps_ = 0;
  uint32_t long_windows_ = 0;   // that have paid
  uint32_t pause_windows_ = 0;  // until the next trial
  uint64_t begin_messages_ = 0;
  uint64_t short_messages_ = 0;  // in the last short window before the trial
};

}  // namespace martlet::shard
