// When a message expires. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "jetstream/deadline.h"
#include "jetstream/headers.h"
#include "jetstream/settings.h"
#include "jetstream/stream/stream_config.h"
#include "store/record.h"

namespace martlet::jetstream {

inline int64_t AfterTtl(int64_t time_ns, int64_t seconds) {
  return seconds > 0 && seconds <= kNever / kSecondNs ? After(time_ns, seconds * kSecondNs)
                                                      : kNever;
}

/// By `Nats-TTL` alone; kNever if it has none.
inline int64_t EndOfTtl(const store::StoredMessage& message) {
  return AfterTtl(message.time_ns, ReadTtl(HeaderOf(message.headers, "Nats-TTL")).value_or(0));
}

/// For readers that may meet a message before StreamExpiry has removed it. A value.
class ExpiryRules {
 public:
  explicit ExpiryRules(const StreamConfig& config)
      : max_age_ns_(config.max_age_ns),
        allows_ttls_(config.allow_message_ttl),
        may_have_ttls_(allows_ttls_ || config.mirror || !config.sources.empty()) {}

  bool expires_any() const { return max_age_ns_ > 0 || allows_ttls_; }
  /// Whether all messages before an expired one have expired too.
  bool is_in_order() const { return !may_have_ttls_; }
  int64_t max_age_ns() const { return max_age_ns_; }

  /// kNever if it stays.
  int64_t TimeOf(const store::StoredMessage& message) const {
    if (!expires_any()) return kNever;
    const int64_t ttl = may_have_ttls_ && !message.headers.empty()
                            ? ReadTtl(HeaderOf(message.headers, "Nats-TTL")).value_or(0)
                            : 0;
    if (ttl == kNeverExpires) return kNever;
    return std::min(max_age_ns_ > 0 ? After(message.time_ns, max_age_ns_) : kNever,
                    allows_ttls_ ? AfterTtl(message.time_ns, ttl) : kNever);
  }

 private:
  int64_t max_age_ns_;
  bool allows_ttls_;
  bool may_have_ttls_;  // a copy keeps `Nats-TTL: never` without allowing TTLs
};

}  // namespace martlet::jetstream
