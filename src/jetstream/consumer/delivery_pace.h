// When a consumer may send its next message. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "jetstream/consumer/push_state.h"
#include "jetstream/deadline.h"
#include "jetstream/settings.h"
#include "store/message_log.h"

namespace martlet::jetstream {

/// Applies `rate_limit_bps` and `replay_policy: original`, for push and pull consumers alike.
class DeliveryPace {
 public:
  /// Also ends the wait that the previous limit has caused.
  void SetRate(const RateLimit& rate) {
    rate_ = rate;
    paid_until_ns_.reset();
  }
  /// Messages up to this sequence are first sent as far apart as they were stored.
  void ReplayUpTo(uint64_t sequence) { replay_end_ = sequence; }

  /// The time from which the message may be sent; `again`: as a redelivery. Its bytes are charged
  /// once until OnSent().
  int64_t Due(const store::StoredMessage& message, bool again, int64_t bytes, int64_t now_ns) {
    if (!paid_until_ns_) paid_until_ns_ = After(now_ns, rate_.Take(bytes, now_ns));
    if (again || message.sequence > replay_end_ || last_stored_ns_ <= 0) return *paid_until_ns_;
    const int64_t apart = After(message.time_ns, -last_stored_ns_);
    return std::max(*paid_until_ns_, apart > kMillisecondNs ? After(last_sent_ns_, apart) : 0);
  }

  void OnSent(const store::StoredMessage& message, bool again, int64_t now_ns) {
    paid_until_ns_.reset();
    if (again) return;
    last_stored_ns_ = message.time_ns;
    last_sent_ns_ = now_ns;
  }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  RateLimit rate_;
  std::optional<int64_t> paid_until_ns_;  // the rate limit's verdict on the next message
  uint64_t replay_end_ = 0;
  // Of the latest first delivery.
  int64_t last_stored_ns_ = 0;
  int64_t last_sent_ns_ = 0;
};

}  // namespace martlet::jetstream
