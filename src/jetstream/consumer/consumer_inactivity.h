// When a consumer that nobody uses is removed.
#pragma once

#include <cstdint>

#include "jetstream/consumer/consumer_context.h"
#include "jetstream/context.h"

namespace martlet::jetstream {

/// Watches the inactive threshold. Once it may have passed, the consumer is listed in
/// Context::idle_consumers, and the Strand has it checked.
///
/// Ownership:  its consumer's.
/// Thread:     that of the engine.
class ConsumerInactivity {
 public:
  ConsumerInactivity(Consumer& owner, const ConsumerContext& consumer)
      : consumer_(consumer), context_(consumer.context()), entry_(owner) {}

  bool has_limit() const { return limit_ns_ != 0; }
  /// Takes the member of the configuration, and gives it the default of an ephemeral consumer.
  void SetThreshold(int64_t& threshold_ns);
  /// Counts from the consumer's last use, unless a subscriber keeps it alive.
  void Watch(bool is_bound);
  /// Whether the threshold has passed since `active_ns`. If not, it watches again.
  bool HasPassed(int64_t active_ns);
  /// The consumer could not be deleted.
  void Retry() { context_.ArmAt(timer_, context_.now() + kSecondNs); }

 private:
  // It is decided after the input of the turn, which may be a request for this consumer.
  void OnTimer() { context_.idle_consumers.Add(entry_); }

  const ConsumerContext& consumer_;
  Context& context_;
  WorkList<Consumer>::Entry entry_;
  int64_t limit_ns_ = 0;  // 0: it stays
  Timer timer_ = Timer::Bind<&ConsumerInactivity::OnTimer>(this);
};

}  // namespace martlet::jetstream
