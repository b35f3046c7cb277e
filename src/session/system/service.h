// A part of the server that takes messages as a subscriber does.
#pragma once

#include <array>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_set.h>

#include "delivery/message.h"
#include "delivery/service_recipient.h"
#include "delivery/subscription.h"
#include "session/shard_context.h"

namespace martlet::session {

/// Its subscriptions are in the index like those of clients, so interest, routes and "no
/// responders" need no special cases. Only messages that match one pay for it.
///
/// The delivery hands messages over while it delivers, when nothing may be published. So a service
/// takes what it needs from them, asks for Work(), and publishes there, in the same turn.
///
/// Ownership:  owns its subscriptions. It lives as long as its shard runs.
/// Thread:     its shard's.
class Service : public delivery::MessageHandler {
 public:
  explicit Service(ShardContext& context);
  virtual ~Service();
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  /// Called once after WantWork().
  virtual void Work() = 0;

 protected:
  /// REQUIRES: `subject` is a valid filter.
  Subscription& Subscribe(AccountId account, std::string_view subject, std::string_view sid = "1");
  /// The same, but other servers are not told. It takes one copy of each message from here.
  Subscription& SubscribePrivately(AccountId account, std::string_view subject);
  /// As a member of a queue group.
  Subscription& SubscribeInGroup(AccountId account, std::string_view subject,
                                 std::string_view queue) {
    return Add(account, subject, queue, "1");
  }
  void Unsubscribe(Subscription& subscription);
  void UnsubscribeAll();
  void WantWork();
  /// Publishes as the server itself. Receivers read `shown_subject`, if there is one. Returns false
  /// when nobody wants it.
  bool Publish(AccountId account, std::string_view subject, std::string_view reply,
               std::string_view headers, std::string_view body,
               std::string_view shown_subject = {});
  /// The same for a subject that is used once.
  bool PublishOnce(AccountId account, std::string_view subject, std::string_view reply,
                   std::string_view headers, std::string_view body);
  /// Sends it to one member of a queue group in another cluster, which is picked at random. Returns
  /// false if none has a member.
  bool PublishToOtherCluster(AccountId account, std::string_view subject, std::string_view reply,
                             std::string_view body);
  /// Responds to the reply subject of a request; see Delivery::Respond.
  void Respond(AccountId account, std::string_view subject, std::string_view reply,
               std::string_view headers, std::string_view body, bool trusted);

  ShardContext& context_;

 private:
  friend void DoServiceWork(ShardContext& context);

  Subscription& Add(AccountId account, std::string_view subject, std::string_view queue,
                    std::string_view sid);
  // Valid until the next call.
  Message Compose(AccountId account, std::string_view subject, std::string_view reply,
                  std::string_view headers, std::string_view body);

  delivery::ServiceRecipient recipient_;
  absl::flat_hash_set<Subscription*> subscriptions_;
  bool wants_work_ = false;
  std::string payload_;
  std::array<char, 20> header_size_{};
  std::array<char, 20> size_{};
};

/// Runs the services that asked for Work(). Called once per turn, before output is settled.
void DoServiceWork(ShardContext& context);

}  // namespace martlet::session
