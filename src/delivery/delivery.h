// From a published message to everybody who wants it.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "delivery/local_fanout.h"
#include "delivery/message.h"
#include "delivery/peer_fanout.h"
#include "delivery/queue_delivery.h"
#include "delivery/shard_core.h"
#include "delivery/shard_fanout.h"
#include "delivery/shard_messages.h"
#include "delivery/subscription.h"

namespace martlet::delivery {

/// Publishes for the sessions of one shard, and takes what other shards publish to it.
///
/// Rules (docs/spec/subjects-and-routing.md sections 2, 3): each matching plain subscription gets a
/// copy, each queue group one copy for one member, chosen with equal chance among all members on
/// all shards; a member that cannot take it passes to the next. Copies to plain subscriptions come
/// first.
///
/// Other servers get one copy each, for their plain subscriptions and for the groups of which they
/// were chosen a member, each with the weight that it told; it goes by the shard that has the
/// route. What comes from another server goes to clients of this one alone, and of the groups only
/// to those that it names; a group that has no member here any more is passed on to a server that
/// has one.
///
/// A run goes to one subscription after the other, each time all its messages: so each connection
/// is touched, and each output extended, once. It is taken apart where the messages of a connection
/// would come in another order than one by one.
///
/// Thread: its shard's, always. Not re-entered: sessions only append and note.
class Delivery {
 public:
  explicit Delivery(ShardCore& core) : core_(core) {}
  Delivery(const Delivery&) = delete;
  Delivery& operator=(const Delivery&) = delete;

  /// Delivers a message or a run of a client, or of the server itself (null). False when nobody
  /// took it, here or on another shard.
  bool Publish(const Message& message, Recipient* publisher) {
    return Publish(message, publisher, core_.cache.Match(message.account, message.subject));
  }
  /// The same, with the match at hand.
  bool Publish(const Message& message, Recipient* publisher, const subject::MatchResult& match);

  /// Delivers a message or a run that came by the route with this id, with the groups (a blank
  /// between two) that are to get it here.
  void PublishRouted(const Message& message, std::string_view queues, uint64_t route,
                     const subject::MatchResult& match);

  /// A route has room again for one whom it has held.
  void ReleasePublisher(uint64_t publisher, unsigned shard) {
    peers_.ReleasePublisher(publisher, shard);
  }

  /// Sends the 503 reply to the publisher's own plain subscription that matches `message.reply`,
  /// if it asked for that and has one.
  void AnswerNoResponders(const Message& message, Recipient& publisher) {
    local_.AnswerNoResponders(message, publisher);
  }

  /// A kMessage, kQueuePick, kBounce, kRouted, kStall, kHold or kRelease record of another shard.
  void OnRecord(std::span<const char> record);

 private:
  bool PublishOneByOne(const Message& run, Recipient* publisher, const subject::MatchResult& match);
  bool GoesInOne(const Message& message, const subject::MatchResult& match);
  bool SpreadRouted(const Message& run, std::string_view queues, uint64_t route,
                    const subject::MatchResult& match);
  void PublishRoutedOne(const Message& message, std::string_view queues, uint64_t route,
                        const subject::MatchResult& match);
  void OnMessage(const MessageRecord& record);

  ShardCore& core_;
  LocalFanout local_{core_};
  ShardFanout shards_{core_};
  PeerFanout peers_{core_, shards_};
  QueueDelivery queues_{core_, local_, shards_, peers_};
};

}  // namespace martlet::delivery
