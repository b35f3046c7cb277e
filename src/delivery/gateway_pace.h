// Whether publishers may wait for another cluster.
#pragma once

#include <cstdint>

namespace martlet::delivery {

/// A burst may outrun any link, and is not lost if its publisher waits a moment. But a publisher
/// that waits for a slow region also keeps its messages from the subscribers next to it. So only a
/// link that has lately taken a quarter of max_pending in a second is worth waiting for.
///
/// Pure: milliseconds of any clock come with each call.
class GatewayPace {
 public:
  static constexpr uint64_t kPeriodMs = 1000;
  static constexpr uint64_t kCheckMs = 50;

  /// The link has no backlog, so how little it takes says nothing about it.
  void OnIdle(uint64_t sent_bytes, uint64_t now_ms) { before_ = latest_ = {sent_bytes, now_ms}; }

  /// `sent_bytes` is the total since the connection began.
  bool IsFast(uint64_t sent_bytes, uint64_t now_ms, uint64_t max_pending_bytes) {
    if (now_ms - latest_.ms >= kPeriodMs) {
      before_ = latest_;
      latest_ = {sent_bytes, now_ms};
    }
    const uint64_t passed_ms = now_ms - before_.ms;
    return passed_ms < kCheckMs ||
           (sent_bytes - before_.sent_bytes) / passed_ms >= max_pending_bytes / 4 / kPeriodMs;
  }

 private:
  struct Sample {
    uint64_t sent_bytes = 0;
    uint64_t ms = 0;
  };

  Sample before_;
  Sample latest_;
};

}  // namespace martlet::delivery
