// Subscriptions and interest that closed connections have left behind.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>

#include "session/client/client_subscriptions.h"
#include "session/interest/remote_interest.h"
#include "session/shard_context.h"

namespace martlet::session {

class ClientSession;

/// Removes them from the index in several turns where they are many: a million at once would keep
/// all other connections waiting for most of a second. Until then messages still find them, and go
/// nowhere. It also drives the PickFence, for queue members that leave.
///
/// Ownership:  owns what was left. A client has to live until Has() returns false; a route does
///             not.
/// Thread:     its shard's, always.
class Departures {
 public:
  explicit Departures(ShardContext& context) : context_(context) {}
  ~Departures() { Abandon(); }
  Departures(const Departures&) = delete;
  Departures& operator=(const Departures&) = delete;

  /// A small number of subscriptions is removed immediately.
  void Add(const ClientSession& client, ClientSubscriptions::Set subscriptions);
  /// The interest of a server whose route or link has closed. It is removed at once until the shard
  /// has done `steps_max`.
  void Add(std::unique_ptr<RemoteInterest> interest, uint64_t steps_max);
  /// Goes on, for a connection's share of a turn; true while there is more to do.
  bool Continue();
  bool Has(const Session& client) const;
  bool empty() const {
    return departures_.empty() && interests_.empty() && !context_.delivery->pick_fence().is_due();
  }
  /// When the shard ends: what is left stays in the index, where it does not look any more.
  void Abandon();

 private:
  struct Departure {
    const ClientSession* client;
    ClientSubscriptions::Set subscriptions;
    ClientSubscriptions::Set::Iterator
        next;  // those before it are gone: the table is not looked into
  };

  bool Withdraw(Departure& departure, uint64_t steps_max);
  bool Withdraw(RemoteInterest& interest, uint64_t steps_max);

  ShardContext& context_;
  std::deque<Departure> departures_;
  std::deque<std::unique_ptr<RemoteInterest>> interests_;
};

}  // namespace martlet::session
