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

  /// From any origin.
  struct Totals {
    uint64_t now_ns = 0;
    uint64_t waited_ns = 0;       // by the shard, for a CPU
    uint64_t process_cpu_ns = 0;  // of all threads
    uint64_t messages = 0;
    uint64_t bytes = 0;      // received and sent
    uint64_t transfers = 0;  // receives and sends
  };

  /// `cpus`: that the process has.
  explicit GatherPolicy(double cpus) : cpus_(cpus) {}

  /// For the coming sleep; 0: work ends it at once.
  int64_t gather_ns() const { return gather_ns_; }

  bool WindowEnds(uint64_t now_ns) const { return now_ns - begin_.now_ns >= kWindowNs; }
  void Judge(const Totals& totals) {
    const Totals begin = std::exchange(begin_, totals);
    const uint64_t elapsed_ns = totals.now_ns - begin.now_ns;
    const uint64_t waited_percent = (totals.waited_ns - begin.waited_ns) * 100 / elapsed_ns;
    const bool has_many_small_transfers =
        (totals.messages - begin.messages) * kMessageGapMaxNs >= elapsed_ns &&
        totals.bytes - begin.bytes < (totals.transfers - begin.transfers) * kSmallBytes;
    if (!has_many_small_transfers) {
      overloaded_windows_ = 0;
      gather_ns_ = 0;
    } else if (gather_ns_ == 0) {
      const bool is_overloaded =
          waited_percent >= kOverloadPercent &&
          static_cast<double>(totals.process_cpu_ns - begin.process_cpu_ns) >=
              static_cast<double>(elapsed_ns) * cpus_ * kOwnShare;
      overloaded_windows_ = is_overloaded ? overloaded_windows_ + 1 : 0;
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
  static constexpr uint64_t kSmallBytes = 16384;  // larger ones have nothing to gain
  static constexpr uint64_t kOverloadPercent = 50;
  // Of the CPUs. Below it the shard waits for other programs, whose queue it cannot shorten.
  static constexpr double kOwnShare = 0.4;
  static constexpr uint32_t kOverloadedWindows = 2;  // in a row: one may be a pause of the host
  static constexpr uint64_t kLongerPercent = 25;
  static constexpr uint64_t kShorterPercent = 12;

  const double cpus_;
  Totals begin_;  // of the window
  uint32_t overloaded_windows_ = 0;
  int64_t gather_ns_ = 0;
};

}  // namespace martlet::shard
