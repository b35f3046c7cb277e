// How much may wait for another server.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace martlet::delivery {

/// Allows as many bytes to wait as the peer took in the last five to ten seconds, so that whatever
/// is appended leaves within about that time. On a slow link a PONG that waits behind 50 MB would
/// come so late that the peer takes the connection for stale.
///
/// Pure: milliseconds of any clock come with each call.
class OutputPace {
 public:
  static constexpr uint64_t kPeriodMs = 5000;
  static constexpr size_t kLeastBytes = size_t{512} << 10U;

  /// `sent_bytes` is the total since the connection began. To be called often while it sends.
  void Look(uint64_t sent_bytes, uint64_t now_ms) {
    if (now_ms - latest_.ms >= kPeriodMs) {
      before_ = latest_;
      latest_ = {sent_bytes, now_ms};
    }
    room_bytes_ = std::max<size_t>(kLeastBytes, sent_bytes - before_.sent_bytes);
  }
  size_t room_bytes() const { return room_bytes_; }

 private:
  struct Sample {
    uint64_t sent_bytes = 0;
    uint64_t ms = 0;
  };
  Sample before_;
  Sample latest_;
  size_t room_bytes_ = kLeastBytes;
};

}  // namespace martlet::delivery
