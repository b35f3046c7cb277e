// Whether publishers may wait for another cluster.
#pragma once

#include <cstdint>

namespace martlet::delivery {

/// A burst may outrun any link, and is not lost if its publisher waits a moment. But a publisher
/// that waits for a slow region also keeps its messages from the subscribers next to it. So only a
/// link that has lately taken kFastBytesPerMs is worth waiting for.
///
/// A backlog gets kCheckMs to show that. Until a link has taken more than socket buffers can hold,
/// nothing speaks for it, so meanwhile only a burst waits, and a gentler flow is queued.
///
/// Pure: milliseconds of any clock come with each call.
class GatewayPace {
 public:
  static constexpr uint64_t kPeriodMs = 1000;
  static constexpr uint64_t kCheckMs = 50;
  static constexpr uint64_t kFastBytesPerMs = (uint64_t{16} << 20U) / 1000;
  static constexpr uint64_t kBurstBytesPerMs = uint64_t{512} << 10U;

  /// `sent_bytes` is the total since the connection began, here and below.
  static bool IsUntried(uint64_t sent_bytes) { return sent_bytes < uint64_t{8} << 20U; }

  /// The previous link to that cluster was too slow. Without this, a flood would wait for kCheckMs
  /// after each redial.
  void Distrust() { is_distrusted_ = true; }
  bool is_distrusted() const { return is_distrusted_; }

  /// The link has no backlog, so what it takes says nothing about it.
  void OnIdle(uint64_t sent_bytes, uint64_t pending_bytes, uint64_t now_ms) {
    before_ = latest_ = {sent_bytes, now_ms};
    idle_pending_bytes_ = pending_bytes;
    is_burst_ = false;
  }

  /// Also true while it is too early to tell.
  bool IsFast(uint64_t sent_bytes, uint64_t now_ms) {
    if (is_distrusted_ && IsUntried(sent_bytes)) return false;
    if (now_ms - latest_.ms >= kPeriodMs) {
      before_ = latest_;
      latest_ = {sent_bytes, now_ms};
    }
    const uint64_t passed_ms = now_ms - before_.ms;
    return passed_ms < kCheckMs || HasKeptPace(sent_bytes, passed_ms);
  }

  bool IsWorthWaiting(uint64_t sent_bytes, uint64_t pending_bytes, uint64_t now_ms) {
    if (!IsFast(sent_bytes, now_ms)) return false;
    const uint64_t passed_ms = now_ms - before_.ms;
    if (!IsUntried(sent_bytes) || passed_ms >= kCheckMs) return true;
    // The present millisecond counts. A burst stays one when it stops because it waits.
    is_burst_ |= pending_bytes >= idle_pending_bytes_ + (passed_ms + 1) * kBurstBytesPerMs;
    return is_burst_ || HasKeptPace(sent_bytes, passed_ms + 1);
  }

 private:
  struct Sample {
    uint64_t sent_bytes = 0;
    uint64_t ms = 0;
  };

  bool HasKeptPace(uint64_t sent_bytes, uint64_t passed_ms) const {
    return sent_bytes - before_.sent_bytes >= passed_ms * kFastBytesPerMs;
  }

  Sample before_;
  Sample latest_;
  uint64_t idle_pending_bytes_ = 0;
  bool is_burst_ = false;
  bool is_distrusted_ = false;
};

}  // namespace martlet::delivery
