// Whether publishers may wait for another cluster.
#pragma once

#include <cstdint>

namespace martlet::delivery {

/// A burst may outrun any link, and is not lost if its publisher waits a moment. But a publisher
/// that waits for a slow region also keeps its messages from the subscribers next to it. So only a
/// link that has lately taken kFastBytesPerMs is worth waiting for.
///
/// Pure: milliseconds of any clock come with each call.
class GatewayPace {
 public:
  static constexpr uint64_t kPeriodMs = 1000;
  static constexpr uint64_t kCheckMs = 50;
  static constexpr uint64_t kFastBytesPerMs = (uint64_t{16} << 20U) / 1000;

  /// The previous link to that cluster was too slow. The buffers of a new socket make any link seem
  /// fast for a moment, which would cost publishers that time after each redial.
  void Distrust() { least_bytes_ = uint64_t{8} << 20U; }
  bool is_distrusted() const { return least_bytes_ != 0; }

  /// The link has no backlog, so how little it takes says nothing about it.
  void OnIdle(uint64_t sent_bytes, uint64_t now_ms) { before_ = latest_ = {sent_bytes, now_ms}; }

  /// `sent_bytes` is the total since the connection began.
  bool IsFast(uint64_t sent_bytes, uint64_t now_ms) {
    if (sent_bytes < least_bytes_) return false;
    if (now_ms - latest_.ms >= kPeriodMs) {
      before_ = latest_;
      latest_ = {sent_bytes, now_ms};
    }
    const uint64_t passed_ms = now_ms - before_.ms;
    return passed_ms < kCheckMs || (sent_bytes - before_.sent_bytes) / passed_ms >= kFastBytesPerMs;
  }

 private:
  struct Sample {
    uint64_t sent_bytes = 0;
    uint64_t ms = 0;
  };

  Sample before_;
  Sample latest_;
  uint64_t least_bytes_ = 0;
};

}  // namespace martlet::delivery
