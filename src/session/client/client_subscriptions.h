// The subscriptions of one client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/spread_set.h"
#include "delivery/subscription.h"
#include "session/shard_context.h"

namespace martlet::session {

/// Holds a client's subscriptions by sid, and keeps the index and the interest of other servers in
/// step with them.
///
/// Ownership:  owns the subscriptions. They are taken away before it goes: see Departures.
/// Thread:     its shard's, always.
/// Invariants: every subscription here is also in the index.
class ClientSubscriptions {
 public:
  using Set = base::SpreadSet<Subscription*, SidHash, SidEqual>;

  ClientSubscriptions() = default;
  ~ClientSubscriptions();
  ClientSubscriptions(const ClientSubscriptions&) = delete;
  ClientSubscriptions& operator=(const ClientSubscriptions&) = delete;

  /// Returns null if no subscription has this sid.
  Subscription* Find(std::string_view sid) const;
  /// `sid` is new, `subject` a valid filter, `max` and `delivered` as in Subscription.
  void Add(ClientSession& client, std::string_view subject, std::string_view queue,
           std::string_view sid, int64_t max, int64_t delivered = 0);
  /// Makes room for so many more.
  void Reserve(size_t more) { set_.reserve(set_.size() + more); }
  void Remove(Subscription& subscription);
  /// Returns all subscriptions. The caller must call Withdraw for each.
  Set TakeAll();
  /// Removes a subscription that is no longer in any set from the index, and frees it.
  static void Withdraw(ShardContext& context, Subscription& subscription);

  size_t size() const { return set_.size(); }
  const Set& set() const { return set_; }
  /// Changes whenever the set does. Iterators stay valid while it is unchanged.
  uint32_t changes() const { return changes_; }

 private:
  Set set_;
  uint32_t changes_ = 0;
};

}  // namespace martlet::session
