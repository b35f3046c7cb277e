// How much may wait for another server.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace martlet::delivery {

/// Allows as many bytes to wait as the peer took in the last five to ten seconds, so that whatever
/// is appended leaves within about that time. On a slow link a PONG that waits behind 50 MB would
/// come so late that the peer takes the connection for stale.
///
/// A peer that takes nothing at all is hung, not slow. Its publishers would wait in vain until the
/// write deadline, and with them all their other subscribers, so the limit does not apply to it.
///
/// Pure: milliseconds of any clock come with each call.
class OutputPace {
 public:
  static constexpr uint64_t kPeriodMs = 5000;
  static constexpr size_t kLeastBytes = size_t{512} << 10U;
  static constexpr uint64_t kCheckMs = 250;
  static constexpr uint64_t kHungMs = 1000;
  /// A peer that has taken bytes after publishers have waited that long is known to be slow.
  static constexpr uint64_t kSlowMs = 2000;

  /// `sent_bytes` is the total since the connection began. To be called often while it sends.
  void Look(uint64_t sent_bytes, uint64_t now_ms) {
    if (std::exchange(sent_bytes_, sent_bytes) != sent_bytes) is_hung_ = false;
    if (now_ms - latest_.ms >= kPeriodMs) {
      before_ = latest_;
      latest_ = {sent_bytes, now_ms};
    }
    room_bytes_ = std::max<size_t>(kLeastBytes, sent_bytes - before_.sent_bytes);
  }
  size_t room_bytes() const { return room_bytes_; }

  /// Every kCheckMs while publishers wait. `progress` changes when the peer takes bytes.
  void OnFull(uint64_t progress, uint64_t now_ms) {
    const bool begins = now_ms >= full_until_ms_;
    full_until_ms_ = now_ms + kHungMs;
    if (begins) full_since_ms_ = now_ms;
    if (std::exchange(progress_, progress) != progress || begins) progress_ms_ = now_ms;
    is_hung_ |= now_ms - progress_ms_ >= kHungMs && progress_ms_ - full_since_ms_ < kSlowMs;
  }
  /// Until the socket accepts more.
  bool is_hung() const { return is_hung_; }

 private:
  struct Sample {
    uint64_t sent_bytes = 0;
    uint64_t ms = 0;
  };
  Sample before_;
  Sample latest_;
  size_t room_bytes_ = kLeastBytes;
  uint64_t sent_bytes_ = 0;
  uint64_t full_since_ms_ = 0;
  uint64_t full_until_ms_ = 0;  // a later OnFull() begins anew
  uint64_t progress_ = 0;
  uint64_t progress_ms_ = 0;
  bool is_hung_ = false;
};

}  // namespace martlet::delivery
