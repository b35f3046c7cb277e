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
/// Invariants: what stands here stands in the index.
class ClientSubscriptions {
 public:
  using Set = base::SpreadSet<Subscription*, SidHash, SidEqual>;

  ClientSubscriptions() = default;
  ~ClientSubscriptions();
  ClientSubscriptions(const ClientSubscriptions&) = delete;
  ClientSubscriptions& operator=(const ClientSubscriptions&) = delete;

  /// Null: there is none of this sid.
  Subscription* Find(std::string_view sid) const;
  /// `sid` is new, `subject` a valid filter.
  void Add(ClientSession& client, std::string_view subject, std::string_view queue,
           std::string_view sid);
  void Remove(Subscription& subscription);
  /// All of them, for somebody who calls Withdraw for each.
  Set TakeAll();
  /// Takes one that stands in no set any more out of the index, and frees it.
  static void Withdraw(ShardContext& context, Subscription& subscription);

  size_t size() const { return set_.size(); }
  const Set& set() const { return set_; }
  /// Differs whenever the set has changed: its iterators are good as long as this stays.
  uint32_t changes() const { return changes_; }

 private:
  Set set_;
  uint32_t changes_ = 0;
};

}  // namespace martlet::session
