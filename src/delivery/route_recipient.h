// A route, as the delivery sees it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "delivery/carried_accounts.h"
#include "delivery/message.h"
#include "delivery/output_pace.h"
#include "delivery/s2_output.h"
#include "delivery/session.h"

namespace martlet::delivery {

/// A session that receives RMSG and HMSG for another server. It has no subscriptions: filters in
/// the index name its key in ShardCore::routes. A message makes no virtual call here.
///
/// Thread:     its shard's.
class RouteRecipient : public Session {
 public:
  RouteRecipient(ShardCore& core, Transport& transport)
      : Session(core, transport), accounts_(core.accounts), compressed_output_(core.pool) {}

  /// A message or a run for the server behind it; `queues` are the groups that are to get it there.
  void Deliver(const Message& message, std::string_view queues);

  /// The same for a message that no stream may store.
  void DeliverToClients(const Message& message, std::string_view queues);

  /// While the peer runs a JetStream that is at odds with the one here, it gets no messages to
  /// `$JS.>`: it would apply them to its own streams of the same names.
  void set_withholds_jetstream(bool withholds) { withholds_jetstream_ = withholds; }

  CarriedAccounts& accounts() { return accounts_; }
  const CarriedAccounts& accounts() const { return accounts_; }
  /// What waits to be sent, compressed or not.
  size_t pending_bytes() const {
    return compressed_output_.pending_bytes() + outbound().pending_bytes();
  }
  /// Whether more output may be queued. The limit is what the peer reads in a few seconds, up to
  /// three quarters of max_pending, or enough to keep the socket busy if memory is tight.
  bool has_room() const {
    constexpr size_t kTightBytes = 1 << 20;
    const auto usual = static_cast<size_t>(core_.options->max_pending_bytes / 4 * 3);
    const size_t room = pace_.is_hung() ? usual : std::min(usual, pace_.room_bytes());
    return pending_bytes() <= (core_.output_budget.tight() ? std::min(room, kTightBytes) : room);
  }
  /// Holds a publisher of that shard until there is room. False: it is already held.
  bool Hold(uint64_t publisher, unsigned shard);

 protected:
  /// The first publisher waits.
  virtual void OnFull() = 0;
  base::Counter& slow_count() const override { return core_.stats.slow_routes; }
  Outbound& out() { return compressed_output_.in_front_of(outbound()); }

  bool takes_headers_ = false;  // the peer
  bool is_martlet_ = false;
  bool takes_leaf_origins_ = false;
  bool withholds_jetstream_ = false;
  CarriedAccounts accounts_;
  S2Output compressed_output_;
  OutputPace pace_;
  absl::flat_hash_map<uint64_t, unsigned> held_;  // publishers that wait, and their shards
};

}  // namespace martlet::delivery
