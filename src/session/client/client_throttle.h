// Back pressure on a client that publishes too fast.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/timer_wheel.h"
#include "delivery/producer_stall.h"

namespace martlet::session {

class ClientSession;

/// Pauses a publisher's input for slow subscribers and routes, and reports these pauses.
///
/// Ownership:  a member of the session.
/// Thread:     its shard's.
/// Invariants: only this class sets and clears the session's Wait::kStall and Wait::kRoute.
class ClientThrottle {
 public:
  explicit ClientThrottle(ClientSession& client) : client_(client) {}

  /// A chunk of input has come. Unless the session is `paused`, it may be stalled anew.
  void OnInput(size_t bytes, bool paused) {
    stall_.CountInput(bytes);
    if (!paused) stall_.Refill();
  }

  /// These three implement the functions of delivery::Recipient with the same names.
  void Stall(uint32_t milliseconds, bool for_each_mib);
  void Hold();
  void Release();

  /// Logs the length of the pauses since the last call, unless the shard has just logged one.
  void Report() {
    if (const uint32_t stalled_ms = stall_.TakeUntold()) Warn(stalled_ms);
  }
  /// For a session that ends.
  void Stop() { timer_.Disarm(); }

  uint32_t stalls() const { return stall_.count(); }

 private:
  [[gnu::cold]] void Warn(uint32_t stalled_ms);
  void OnTimer();

  ClientSession& client_;
  [[no_unique_address]] delivery::ProducerStall stall_;  // its padding holds the next member
  uint32_t holds_ = 0;                                   // routes
  uint64_t held_since_ms_ = 0;
  base::Timer timer_ = base::Timer::Bind<&ClientThrottle::OnTimer>(this);
};

}  // namespace martlet::session
