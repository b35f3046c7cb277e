// How fast a push consumer may send.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "handover/fields.h"

namespace martlet::jetstream {

/// Flow control: a window of bytes that grows with each answer. Pure.
///
/// The consumers behind one leaf link share its output, which is closed if too much waits there. So
/// their windows are paced: they begin small, grow only while they hold the consumer back, shrink
/// when answers take longer, and stay within a share.
///
/// Source: docs/internals/spec/jetstream-consumers.md section 3.4; reference needFlowControl,
/// processFlowControl.
class FlowWindow {
 public:
  FlowWindow() = default;
  /// With a window that begins to grow.
  static FlowWindow Started() {
    FlowWindow window;
    window.limit_bytes_ = kFirstBytes;
    return window;
  }

  /// Its subscriber has changed.
  void Restart(bool is_paced) {
    if (limit_bytes_ == 0 || (!is_paced && !is_paced_)) return;
    is_paced_ = is_paced;
    limit_bytes_ = is_paced ? kFirstPacedBytes : kFirstBytes;
    fastest_ms_ = UINT64_MAX;
  }

  bool stalls() const { return !request_.empty() && sent_bytes_ > limit_bytes_; }
  /// The reply subject of the request that waits for an answer. Empty: there is none.
  const std::string& request() const { return request_; }

  /// Returns whether a request is due.
  bool Sent(int64_t bytes, bool always_due) {
    if (limit_bytes_ == 0) return false;
    sent_bytes_ += bytes;
    if (request_.empty()) return always_due || sent_bytes_ > limit_bytes_ / 2;
    if (!is_paced_ && sent_bytes_ - asked_bytes_ >= limit_bytes_) asked_bytes_ += bytes;
    return false;
  }
  /// `share_bytes` counts only if it is paced.
  void Ask(std::string reply, uint64_t now_ms, int64_t share_bytes) {
    request_ = std::move(reply);
    asked_bytes_ = sent_bytes_;
    asked_ms_ = now_ms;
    if (is_paced_) limit_bytes_ = std::max(std::min(limit_bytes_, share_bytes), kLeastBytes);
  }
  /// Answers to older requests are ignored.
  bool Answer(std::string_view subject, uint64_t now_ms) {
    if (request_.empty() || subject != request_) return false;
    const uint64_t took_ms = now_ms - asked_ms_;
    fastest_ms_ = std::min(fastest_ms_, took_ms);
    if (is_paced_ && took_ms - fastest_ms_ > kQueuedMs) {
      limit_bytes_ = std::max(limit_bytes_ / 2, kLeastBytes);
    } else if (!is_paced_ || stalls()) {
      limit_bytes_ = std::min(limit_bytes_ * 2, kMostBytes);
    }
    sent_bytes_ = std::max<int64_t>(sent_bytes_ - asked_bytes_, 0);
    request_.clear();
    return true;
  }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in, uint64_t now_ms);

 private:
  static constexpr int64_t kFirstBytes = int64_t{2} << 20;
  static constexpr int64_t kMostBytes = int64_t{32} << 20;
  static constexpr int64_t kFirstPacedBytes = int64_t{64} << 10;
  static constexpr int64_t kLeastBytes = int64_t{16} << 10;
  static constexpr uint64_t kQueuedMs = 250;

  int64_t limit_bytes_ = 0;  // 0: no flow control
  int64_t sent_bytes_ = 0;   // since the last answer
  int64_t asked_bytes_ = 0;  // when the request was made
  uint64_t asked_ms_ = 0;
  uint64_t fastest_ms_ = UINT64_MAX;  // of its answers
  bool is_paced_ = false;
  std::string request_;
};

/// A bucket that fills with the rate limit and holds as much as one message may have. Pure.
class RateLimit {
 public:
  RateLimit() = default;
  RateLimit(uint64_t bits_per_second, int64_t burst_bytes, int64_t now_ns)
      : bytes_per_second_(static_cast<double>(bits_per_second) / 8),
        burst_(static_cast<double>(burst_bytes)),
        tokens_(burst_),
        at_ns_(now_ns) {}

  /// Accounts for the bytes of a message. Returns how long the message has to wait, in nanoseconds.
  int64_t Take(int64_t bytes, int64_t now_ns) {
    if (bytes_per_second_ == 0) return 0;
    constexpr double kSecond = 1e9;
    tokens_ = std::min(
        burst_, tokens_ + static_cast<double>(now_ns - at_ns_) / kSecond * bytes_per_second_);
    at_ns_ = now_ns;
    tokens_ -= static_cast<double>(bytes);
    return tokens_ >= 0 ? 0 : static_cast<int64_t>(-tokens_ / bytes_per_second_ * kSecond);
  }

 private:
  double bytes_per_second_ = 0;  // 0: no limit
  double burst_ = 0;
  double tokens_ = 0;
  int64_t at_ns_ = 0;
};

}  // namespace martlet::jetstream
