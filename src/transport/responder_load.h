// Tells an OCSP responder that a wave has overloaded from one that is down.
#pragma once

#include <chrono>
#include <mutex>

namespace martlet::transport {

/// What the overlapping requests to one responder have seen. If it answers some and fails others,
/// the queue of this server has only moved there.
///
/// Thread: any. Pure.
class ResponderLoad {
 public:
  using Time = std::chrono::steady_clock::time_point;
  /// Enough to work off the requests that have timed out.
  static constexpr std::chrono::seconds kRecovery{10};

  void OnAnswer(Time now) {
    const std::lock_guard lock(mutex_);
    alive_until_ = now + kRecovery;
  }
  /// Returns whether the failure can be an outage.
  bool OnFailure(Time now) {
    const std::lock_guard lock(mutex_);
    if (now >= alive_until_) return true;
    overloaded_until_ = alive_until_;
    return false;
  }
  /// Whether it should get fewer requests at a time.
  bool IsOverloaded(Time now) const {
    const std::lock_guard lock(mutex_);
    return now < overloaded_until_;
  }

 private:
  mutable std::mutex mutex_;
  Time alive_until_;
  Time overloaded_until_;
};

}  // namespace martlet::transport
