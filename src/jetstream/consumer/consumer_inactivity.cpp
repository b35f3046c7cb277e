#include "jetstream/consumer/consumer_inactivity.h"

#include <algorithm>

namespace martlet::jetstream {

void ConsumerInactivity::SetThreshold(int64_t& threshold_ns) {
  const ConsumerConfig& config = consumer_.config();
  const int64_t jitter_ns = (100 + context_.random.Below(900)) * kMillisecondNs;
  if (config.durable.empty() && (threshold_ns == 0 || threshold_ns == kEphemeralThresholdNs)) {
    threshold_ns = kEphemeralThresholdNs;
    limit_ns_ = threshold_ns + jitter_ns;
  } else {
    limit_ns_ =
        threshold_ns == 0 || config.is_push() ? threshold_ns : After(threshold_ns, jitter_ns);
  }
}

void ConsumerInactivity::Watch(bool is_bound) {
  if (!has_limit() || is_bound) return timer_.Disarm();
  context_.ArmAt(timer_, After(consumer_.last_active_ns(), limit_ns_));
}

bool ConsumerInactivity::HasPassed(int64_t active_ns) {
  const int64_t now = context_.now();
  const int64_t until = After(active_ns, limit_ns_);
  // Pending messages may be acknowledged or removed long before they are due.
  if (until > now) context_.ArmAt(timer_, std::min(until, After(now, limit_ns_)));
  return until <= now;
}

}  // namespace martlet::jetstream
