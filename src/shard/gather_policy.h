// How long a shard lets work gather when the shards have too few CPUs.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

namespace martlet::shard {

/// Decides from how long the shard has waited for a CPU. Pure: it reads no clock.
///
/// Shards that take turns on a CPU wake each other for a few messages, and each wake-up ends in
/// small sends. Under overload that costs more than the messages do, and the queue for the CPU
/// becomes most of their latency. A shard that first sleeps for a fixed time, whatever arrives,
/// does the same work in fewer and larger sends, and so shortens that queue. Without overload the
/// sleep would only delay messages, so it lasts only as long as the shard keeps waiting for a CPU.
///
/// Thread: its shard's.
class GatherPolicy {
 public:
  static constexpr uint64_t kWindowNs = 20'000'000;
  static constexpr int64_t kStepNs = 500'000;
  static constexpr int64_t kMaxNs = 4'000'000;

  /// Of the shard's thread, from any origin.
  struct Totals {
    uint64_t now_ns = 0;
    uint64_t waited_ns = 0;  // for a CPU
    uint64_t messages = 0;
  };

  /// For the coming sleep; 0: work ends it at once.
  int64_t gather_ns() const { return gather_ns_; }

  bool WindowEnds(uint64_t now_ns) const { return now_ns - begin_.now_ns >= kWindowNs; }
  void Judge(const Totals& totals) {
    const Totals begin = std::exchange(begin_, totals);
    const uint64_t elapsed_ns = totals.now_ns - begin.now_ns;
    const uint64_t waited_percent = (totals.waited_ns - begin.waited_ns) * 100 / elapsed_ns;
    if ((totals.messages - begin.messages) * kMessageGapMaxNs < elapsed_ns) {
      overloaded_windows_ = 0;
      gather_ns_ = 0;
    } else if (gather_ns_ == 0) {
      overloaded_windows_ = waited_percent >= kOverloadPercent ? overloaded_windows_ + 1 : 0;
      if (overloaded_windows_ >= kOverloadedWindows) gather_ns_ = 2 * kStepNs;
    } else if (waited_percent >= kLongerPercent) {
      gather_ns_ = std::min(gather_ns_ + kStepNs, kMaxNs);
    } else if (waited_percent < kShorterPercent) {
      overloaded_windows_ = 0;
      gather_ns_ -= kStepNs;
    }
  }

 private:
  // Fewer messages would not make larger sends. Clients that wait for each answer fall below it as
  // soon as they are delayed.
  static constexpr uint64_t kMessageGapMaxNs = 250'000;
  static constexpr uint64_t kOverloadPercent = 50;
  static constexpr uint32_t kOverloadedWindows = 2;  // in a row: one may be a pause of the host
  static constexpr uint64_t kLongerPercent = 25;
  static constexpr uint64_t kShorterPercent = 12;

  Totals begin_;  // of the window
  uint32_t overloaded_windows_ = 0;
  int64_t gather_ns_ = 0;
};

}  // namespace martlet::shard
