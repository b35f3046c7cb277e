// Delivers to one member of a queue group.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "delivery/leaf_fanout.h"
#include "delivery/local_fanout.h"
#include "delivery/origin.h"
#include "delivery/peer_fanout.h"
#include "delivery/queue_draw.h"
#include "delivery/queue_members.h"
#include "delivery/shard_core.h"
#include "delivery/shard_fanout.h"

namespace martlet::delivery {

/// Chooses among the members on all shards and servers with equal chance, and chooses again if the
/// member cannot take the message. For other shards their rosters decide that in advance, which
/// keeps a publisher's messages in order. Members behind links get only what no other can take.
///
/// Ownership:  a part of Delivery.
/// Thread:     its shard's.
class QueueDelivery {
 public:
  QueueDelivery(ShardCore& core, LocalFanout& local, ShardFanout& shards, PeerFanout& peers,
                LeafFanout& leaves, QueueMembers& members)
      : core_(core),
        local_(local),
        shards_(shards),
        peers_(peers),
        leaves_(leaves),
        members_(members) {}

  /// Returns whether a member was found. The caller sends to the routes that were noted.
  bool DeliverToGroup(const subject::MatchResult::Group& group, const Message& message,
                      const Source& source);
  /// The same for a group that a link has named to this server alone, with PassOn() for the rest.
  bool DeliverNamed(const subject::MatchResult::Group& group, const subject::MatchResult& match,
                    const Message& message, const Source& source);
  /// Appends the groups for which another server has sent the message under this name.
  void AddNamed(const subject::MatchResult& match, std::string_view name, const Message& message,
                const Source& source, std::vector<const subject::MatchResult::Group*>& named);
  /// As DeliverToGroup() for a single message, without the shards in `tried`.
  bool DeliverOneToGroup(const subject::MatchResult::Group& group, const Message& message,
                         const Source& source, subject::ShardSet tried);
  /// A run over the members of a group: each message is drawn as if it came alone, but each member
  /// gets its messages in one go. False, and nothing done, where the group has to be asked message
  /// by message.
  bool Spread(const subject::MatchResult::Group& group, const Message& run, const Source& source,
              bool picked_here);
  /// Another shard has chosen this one.
  void OnQueuePick(const MessageRecord& record);
  /// A member we chose on another shard was gone: choose among the rest. When nobody is left, the
  /// publisher learns it as if there had been nobody from the start.
  void OnBounce(const MessageRecord& record);

  // The draw and the delivery as two steps, for a traced message.
  struct Pick {
    unsigned shard = 0;
    subject::RouteKey route = 0;  // 0: a client of that shard
    uint32_t reserved = 0;
  };
  /// Without `reserves`, nothing may be delivered for it.
  [[gnu::cold]] std::optional<Pick> Draw(const subject::MatchResult::Group& group,
                                         const Message& message, const Source& source,
                                         bool reserves);
  /// Returns the member of this shard that has taken the message, or null.
  [[gnu::cold]] const Subscription* DeliverDrawn(const subject::MatchResult::Group& group,
                                                 const Message& message, const Source& source,
                                                 uint32_t reserved);
  /// One that would, or null.
  [[gnu::cold]] const Subscription* AnyTaker(const subject::MatchResult::Group& group,
                                             const Message& message, const Source& source);

  /// For a single message whose first member was gone, after the plain subscribers have had it.
  [[gnu::cold]] bool DrawAgain(const subject::MatchResult::Group& group,
                               const subject::MatchResult& match, const Message& message,
                               const Source& source, subject::ShardSet tried = 0,
                               bool was_refused = false);
  /// For a message from another server that nobody here has taken: to another member of the cluster
  /// (PeerFanout::PassOn()), or else over a link, even the one that it has come by.
  [[gnu::cold]] bool PassOn(const subject::MatchResult::Group& group,
                            const subject::MatchResult& match, const Message& message,
                            Source source, bool was_refused = false);

 private:
  bool FindTaker(const subject::MatchResult::Group& group, unsigned shard, const Message& message,
                 QueueRoster::Search search, uint32_t& reserved);
  [[gnu::noinline]] bool FindConditionalTaker(const subject::MatchResult::Group& group,
                                              unsigned shard, const Message& message,
                                              QueueRoster::Search search, uint32_t& reserved);
  bool SendPick(const subject::MatchResult::Group& group, unsigned shard, const Message& message,
                const Source& source, subject::ShardSet tried, QueueRoster::Search search);
  [[gnu::cold]] bool DeliverToNewMembers(const subject::MatchResult::Group& group,
                                         const Message& message, const Source& source,
                                         subject::ShardSet tried);
  [[gnu::cold]] bool SendAsLastResort(const subject::MatchResult::Group& group,
                                      const Message& message, const Source& source,
                                      subject::ShardSet tried);
  bool HasRefusingMembers(const subject::MatchResult::Group& group, const Message& message) const;
  const subject::Filter* PickForRouted(const subject::MatchResult::Group& group,
                                       const Message& message, bool have_left);
  [[gnu::noinline]] bool TakeCredit(const Subscription& member, const Message& message,
                                    const Source& source);
  [[gnu::noinline]] bool DeliverReserved(uint32_t id, const Message& message, const Source& source);
  [[gnu::noinline]] void CollectLeaves(const subject::MatchResult::Group& group, const Message& run,
                                       const Source& source);
  bool CollectMembers(const subject::MatchResult::Group& group, const Message& run,
                      const Source& source);
  const Subscription* DeliverToLocalMember(const subject::MatchResult::Group& group,
                                           const Message& message, const Source& source,
                                           uint32_t start);
  const subject::MatchResult::Group* GroupOf(const MessageRecord& pick);
  bool DeliverPicked(const MessageRecord& record, const Message& message);
  void Bounce(const MessageRecord& record, const Message& message);

  ShardCore& core_;
  LocalFanout& local_;
  ShardFanout& shards_;
  PeerFanout& peers_;
  LeafFanout& leaves_;
  QueueMembers& members_;
  QueueDraw draw_;
  uint32_t new_matches_ = 0;  // for the present message
  subject::MatchResult::Group passed_group_;
};

}  // namespace martlet::delivery
