// How long logins wait, after a start, for the revocations that other servers know. Pure.
#pragma once

#include <cstdint>
#include <utility>

namespace martlet::resolver {

/// The wait ends with the complete answer to a sync from a server that does not wait itself. One
/// that waits may have missed the same updates, so its answer is merged and the asking goes on.
///
/// Without such an answer the wait ends after kQuietMs, unless an answer is under way then, and
/// after kLongestMs in any case.
class FirstExchange {
 public:
  /// Longer than a peer's pause before it dials again, and shorter than the two seconds for which
  /// client libraries wait.
  static constexpr uint64_t kQuietMs = 1500;
  static constexpr uint64_t kLongestMs = 5000;

  /// A server has appeared, or a request has been sent.
  void OnExpected() { is_under_way_ = true; }
  /// Nobody listens to the request.
  void OnUnheard() { is_under_way_ = false; }
  /// Messages were dropped, so the next answer that ends may be incomplete.
  void OnGap() { has_gap_ = true; }
  void OnEnd(bool sender_waits) {
    is_under_way_ = std::exchange(has_gap_, false);
    is_answered_ |= !is_under_way_ && !sender_waits;
  }
  void OnQuietOver() { is_late_ = true; }

  bool is_late() const { return is_late_; }
  bool is_over() const { return is_answered_ || (is_late_ && !is_under_way_); }

 private:
  bool is_under_way_ = false;
  bool has_gap_ = false;
  bool is_answered_ = false;
  bool is_late_ = false;
};

}  // namespace martlet::resolver
