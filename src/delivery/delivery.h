// Delivers a published message to all its recipients.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "delivery/leaf_fanout.h"
#include "delivery/local_fanout.h"
#include "delivery/message.h"
#include "delivery/peer_fanout.h"
#include "delivery/queue_delivery.h"
#include "delivery/service_imports.h"
#include "delivery/shard_core.h"
#include "delivery/shard_fanout.h"
#include "delivery/shard_messages.h"
#include "delivery/subscription.h"

namespace martlet::delivery {

/// Publishes for the sessions of one shard, and takes what other shards publish to it.
///
/// Rules (docs/internals/spec/subjects-and-routing.md sections 2, 3): each matching plain
/// subscription gets a copy, each queue group one copy for one member, chosen with equal chance
/// among all members on all shards; a member that cannot take it passes to the next. Copies to
/// plain subscriptions come first.
///
/// Each other server gets one copy, for its plain subscriptions and for the groups in which it
/// was chosen, according to its announced weight. The copy travels through the shard that owns
/// the route. A message from another server goes only to local clients, and only to the groups
/// that it names. If a group has no local member left, the message is forwarded to a server that
/// has one.
///
/// A run is delivered whole to one subscription after another, so each connection is touched, and
/// each output extended, once. The run is split if a connection would otherwise see a different
/// order than with one-by-one delivery.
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

  /// The same for one message that has crossed into its account.
  bool PublishAs(const Message& message, const Source& source, const subject::MatchResult& match);
  /// Delivers the server's response to a reply subject that a client chose: never to a reserved
  /// subject. Unless it is `trusted`, because the client could have published there itself, it
  /// reaches only this server's clients. Streams and other servers would take it for a publish.
  void Respond(const Message& response, bool trusted);

  /// Delivers a message or a run that came by the route with this id, with the groups (a blank
  /// between two) that are to get it here.
  void PublishRouted(const Message& message, std::string_view queues, uint64_t route,
                     const subject::MatchResult& match);

  /// The same for one that came by a link. Without `queues` it is for all groups. False: nobody
  /// took it.
  bool PublishLinked(const Message& message, std::optional<std::string_view> queues,
                     const Source& source, const subject::MatchResult& match);

  /// A route has room again for a publisher that it was holding.
  void ReleasePublisher(uint64_t publisher, unsigned shard) {
    peers_.ReleasePublisher(publisher, shard);
  }

  /// Sends the 503 reply to the publisher's own plain subscription that matches `message.reply`,
  /// if it asked for that and has one.
  void AnswerNoResponders(const Message& message, Recipient& publisher) {
    local_.AnswerNoResponders(message, publisher);
  }

  /// A kMessage, kQueuePick, kBounce, kOrphan, kFence, kRouted, kStall, kHold or kRelease record of
  /// another shard.
  void OnRecord(std::span<const char> record);

  // For traced messages, which are delivered step by step.
  LocalFanout& local() { return local_; }
  PeerFanout& peers() { return peers_; }
  LeafFanout& leaves() { return leaves_; }
  QueueDelivery& queues() { return queues_; }

  ServiceImports& imports() { return imports_; }
  QueueMembers& queue_members() { return members_; }
  PickFence& pick_fence() { return fence_; }

  /// The origin of what Publish() gets without a publisher, from now on.
  void set_own_origin(Origin origin) { own_origin_ = origin; }

 private:
  bool FanOut(const Message& message, const Source& source, const subject::MatchResult& match);
  bool GoesOnlyToLink(const Message& message, const Source& source,
                      const subject::MatchResult& match);
  bool FanOutPlain(const Message& message, const Source& source, const subject::MatchResult& match);
  bool Finish(const Message& message, const Source& source, const subject::MatchResult& match);
  [[gnu::cold, gnu::noinline]] bool PublishMarked(Message message,
                                                  std::optional<std::string_view> queues,
                                                  const Source& source,
                                                  const subject::MatchResult& match);
  [[gnu::noinline]] bool PublishLimited(const Message& request, const Source& source,
                                        const subject::MatchResult& match);
  bool PublishOneByOne(const Message& run, Recipient* publisher, const subject::MatchResult& match);
  bool GoesInOne(const Message& message, const subject::MatchResult& match);
  void FindNamed(std::string_view queues, const Message& message, const Source& source,
                 const subject::MatchResult& match);
  bool SpreadRouted(const Message& run, std::string_view queues, const Source& source,
                    const subject::MatchResult& match);
  void PublishRoutedOne(const Message& message, std::string_view queues, const Source& source,
                        const subject::MatchResult& match);
  /// False, and nothing done, unless `queues` begins with that mark.
  [[gnu::cold]] bool PublishPassedOn(const Message& run, std::string_view queues, Source source);
  [[gnu::noinline]] void OnOtherRecord(std::span<const char> record);
  void OnMessage(const Message& message, const Source& source,
                 const subject::PassedFilters& passed);
  [[gnu::noinline]] bool MatchAndDeliver(const Message& message, const Source& source);

  ShardCore& core_;
  LocalFanout local_{core_};
  ShardFanout shards_{core_};
  PeerFanout peers_{core_, local_, shards_};
  LeafFanout leaves_{core_, peers_};
  PickFence fence_{core_};
  QueueMembers members_{core_, fence_};
  QueueDelivery queues_{core_, local_, shards_, peers_, leaves_, members_};
  std::vector<const subject::MatchResult::Group*>
      named_;  // by the present message of another server
  Origin own_origin_ = Origin::kServer;
  ServiceImports imports_{core_, *this};
};

}  // namespace martlet::delivery
