// One shard's answers to the monitor.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <vector>

#include "base/linked_list.h"
#include "monitor/snapshot.h"
#include "session/client/client_session.h"
#include "session/route/route_session.h"
#include "session/shard_context.h"
#include "shard/client/slow_readers.h"

namespace martlet::shard {

/// Answers pieces, each with bounded work, so that a walk over a hundred thousand connections is
/// spread over many turns; and remembers clients that were closed.
///
/// A walk marks its position in the roster with a node of its own, so connections may come and go.
/// It skips those that arrived after it began, so it always ends. Within a connection's
/// subscriptions it holds an iterator. If they change before the next piece, it finds its position
/// by counting, and may report one of them twice or not at all. The interest of other servers is
/// found by a walk through the index, which any shard can do for all routes.
///
/// Thread: its shard's.
/// Bound:  kConnectionsMax connections, kSubscriptionsMax subscriptions or filters of the index
///         looked at for a piece; `closed_max` closed clients, of which the oldest is dropped.
class Snapshots {
 public:
  static constexpr size_t kConnectionsMax = 256;
  static constexpr size_t kSubscriptionsMax = 2048;
  static constexpr size_t kSummedMax = 1024;  // connections

  Snapshots(session::ShardContext& context, size_t closed_max)
      : context_(context), closed_max_(closed_max) {}

  void Answer(monitor::Piece& piece);

  /// A client closes, and is still whole.
  void Remember(const session::ClientSession& client);
  void Remember(const session::GatewaySession& link) { slow_.OnClosed(link); }

 private:
  using SubscriptionPlace = session::ClientSubscriptions::Set::Iterator;

  void TellConnections(monitor::Piece& piece);
  void TellClosed(monitor::Piece& piece);
  void TellCache(monitor::Piece& piece) const;
  void BeginWalk();
  void TellSummary(monitor::Piece& piece);
  void TellLinks(monitor::Piece& piece);
  void TellRoutes(monitor::Piece& piece);
  bool TellGateways(monitor::Piece& piece);
  void TellGatewayAccounts(monitor::Piece& piece);
  void TellInterest(monitor::Piece& piece);
  static monitor::RouteInfo Describe(const session::RouteSession& route);
  void TellSubscriptions(monitor::Piece& piece);
  bool TellSubscriptionsOf(const session::ClientSession& client, size_t& budget,
                           monitor::Piece& piece);
  void TellSubscription(const delivery::Subscription& subscription, monitor::Piece& piece) const;
  SubscriptionPlace Place(const session::ClientSession& client);
  uint64_t NextSubscriber(const monitor::Piece& piece);
  const session::ClientSession* Next();
  const session::ClientSession* Find(uint64_t cid) const;
  static monitor::ConnectionInfo Describe(const session::ClientSession& client, bool with_jwt);

  session::ShardContext& context_;
  const size_t closed_max_;
  SlowReaders slow_;

  // The walk.
  base::ListNode marker_;  // behind the last connection that is done; off the list: no walk
  uint64_t began_ns_ = 0;
  std::array<size_t, 2> links_listed_{};  // by is_spoke
  size_t next_cid_ = 0;                   // of those that were asked for by number
  uint64_t cid_ = 0;                      // whose subscriptions are being listed; 0: none
  size_t told_ = 0;                       // of them
  uint32_t changes_ = 0;                  // of their set, when the last piece ended
  SubscriptionPlace place_;

  std::vector<subject::RouteKey> route_keys_;  // of those there were when a walk began
  size_t next_route_ = 0;
  uint64_t gateway_told_ = 0;                  // the highest id so far
  std::vector<subject::AccountId> announced_;  // on the gateway `cid_`, and yet to be told
  uint32_t interest_from_ = 0;                 // a place in the index

  std::deque<monitor::ConnectionInfo> closed_;  // a ring once it is full
  std::map<subject::AccountId, monitor::AccountTotals> closed_link_traffic_;
  uint64_t closed_count_ = 0;  // ever; the next one's place, modulo the size
  uint64_t closed_next_ = 0;   // the walk's
  uint64_t closed_end_ = 0;    // ... and where it ends
};

}  // namespace martlet::shard
