// From a client's SUBs and UNSUBs to its subscriptions.
#pragma once

#include "delivery/subscription.h"
#include "proto/client_parser.h"
#include "session/client/client_subscriptions.h"

namespace martlet::session {

class ClientSession;

/// Decides which subscriptions a client may have and when they end, and answers the client.
///
/// Use:    made for one call, like ClientPublisher; the state is in ClientSubscriptions.
/// Source: docs/internals/spec/client-protocol.md section 6.
class ClientSubscriber {
 public:
  explicit ClientSubscriber(ClientSession& client);

  /// Returns whether a subscription was added: not after a refusal, nor for a sid that is in use.
  /// `rest` is the input that follows.
  bool Subscribe(const proto::Op& op, std::string_view rest);
  /// Ends a subscription now, or sets the number of messages after which it expires. A queue
  /// member first receives what other shards have picked it for; the client's input waits for that.
  void Unsubscribe(const proto::Op& op);
  /// Ends a subscription that has had that number of messages.
  void Expire(Subscription& subscription);
  /// After a reload: applies the user's new permissions to each subscription.
  [[gnu::cold]] void DropForbidden();
  /// Hands all subscriptions to Departures.
  void DropAll();

 private:
  bool MaySubscribe(const proto::Op& op);
  void FinishUnsubscribe(Subscription* subscription, int64_t max);

  ClientSession& client_;
  ClientSubscriptions& subscriptions_;
};

}  // namespace martlet::session
