// How long a publisher may be held up for the sake of its slow subscribers.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace martlet::delivery {

/// Bounds the pauses of one publisher, and counts them. Pure.
class ProducerStall {
 public:
  static constexpr uint32_t kMaxMs = 10;  // in all, for one chunk of input
  static constexpr uint32_t kStepMs = 2;
  static constexpr uint32_t kPaceMaxMs = 200;  // in one go, to keep to a pace
  /// For a subscriber that is near its limit: for each MiB, and in one go. What has been received
  /// at once may be megabytes, and would fill the rest of what may wait before the next pause.
  static constexpr uint32_t kSlowPaceMs = 40;
  static constexpr uint32_t kSlowPaceMaxMs = 100;

  /// Another chunk has come.
  void Refill() { left_ms_ = kMaxMs; }
  void CountInput(size_t bytes) { unpaced_bytes_ += bytes; }
  /// Returns how much of a requested pause is granted; 0: none.
  uint32_t Grant(uint32_t milliseconds) {
    const uint64_t due_ms = (unpaced_bytes_ * kSlowPaceMs) >> 20U;
    if (due_ms > milliseconds) {
      unpaced_bytes_ = 0;
      const auto longer = static_cast<uint32_t>(std::min<uint64_t>(due_ms, kSlowPaceMaxMs));
      Count(longer);
      return longer;
    }
    const uint32_t granted = std::min(milliseconds, left_ms_);
    if (granted == 0) return 0;
    left_ms_ -= granted;
    Count(granted);
    return granted;
  }
  /// Returns the pause that slows the input since the last such pause to the given time per MiB; 0:
  /// too little input so far.
  uint32_t GrantPace(uint32_t milliseconds) {
    const uint64_t due_ms = (unpaced_bytes_ * milliseconds) >> 20U;
    if (due_ms == 0) return 0;
    unpaced_bytes_ = 0;
    const auto granted = static_cast<uint32_t>(std::min<uint64_t>(due_ms, kPaceMaxMs));
    Count(granted);
    return granted;
  }
  /// A pause that could not be granted.
  void Count(uint64_t milliseconds) {
    untold_ms_ += static_cast<uint32_t>(milliseconds);
    ++count_;
  }
  /// Milliseconds since the last call.
  uint32_t TakeUntold() { return std::exchange(untold_ms_, 0); }
  uint32_t count() const { return count_; }

 private:
  uint64_t unpaced_bytes_ = 0;
  uint32_t left_ms_ = 0;
  uint32_t untold_ms_ = 0;
  uint32_t count_ = 0;
};

}  // namespace martlet::delivery
