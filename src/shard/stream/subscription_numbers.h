// The numbers by which an engine knows its subscriptions.
#pragma once

#include <cstdint>

#include <absl/container/flat_hash_map.h>

#include "delivery/subscription.h"

namespace martlet::shard {

/// A number is never 0, and is not used twice.
///
/// Ownership:  borrows the subscriptions.
/// Thread:     its shard's.
class SubscriptionNumbers {
 public:
  using ByNumber = absl::flat_hash_map<uint64_t, delivery::Subscription*>;

  uint64_t Add(delivery::Subscription& subscription) {
    subscriptions_.emplace(++last_, &subscription);
    numbers_.emplace(&subscription, last_);
    return last_;
  }
  /// Returns null for an unknown number.
  delivery::Subscription* Remove(uint64_t number) {
    const auto found = subscriptions_.extract(number);
    if (found.empty()) return nullptr;
    numbers_.erase(found.mapped());
    return found.mapped();
  }
  /// Returns 0 for an unknown subscription.
  uint64_t Find(const delivery::Subscription& subscription) const {
    const auto found = numbers_.find(&subscription);
    return found == numbers_.end() ? 0 : found->second;
  }

  const ByNumber& all() const { return subscriptions_; }
  /// The numbers go on after an upgrade.
  uint64_t last() const { return last_; }
  void set_last(uint64_t number) { last_ = number; }

 private:
  uint64_t last_ = 0;
  ByNumber subscriptions_;
  absl::flat_hash_map<const delivery::Subscription*, uint64_t> numbers_;
};

}  // namespace martlet::shard
