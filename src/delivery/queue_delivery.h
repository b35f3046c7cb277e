// Delivers to one member of a queue group.
#pragma once

#include <cstdint>
#include <string_view>

#include "delivery/local_fanout.h"
#include "delivery/origin.h"
#include "delivery/peer_fanout.h"
#include "delivery/queue_draw.h"
#include "delivery/shard_core.h"
#include "delivery/shard_fanout.h"

namespace martlet::delivery {

/// Chooses among the members on all shards and servers with equal chance, and chooses again if the
/// member cannot take the message.
///
/// Ownership:  a part of Delivery.
/// Thread:     its shard's.
class QueueDelivery {
 public:
  QueueDelivery(ShardCore& core, LocalFanout& local, ShardFanout& shards, PeerFanout& peers)
      : core_(core), local_(local), shards_(shards), peers_(peers) {}

  /// Returns whether a member was found. The caller sends to the routes that were noted.
  bool DeliverToGroup(const subject::MatchResult::Group& group, const Message& message,
                      const Source& source, uint64_t as_of);
  /// The same for a single message, without the shards in `tried`.
  bool DeliverOneToGroup(const subject::MatchResult::Group& group, const Message& message,
                         const Source& source, subject::ShardSet tried, uint64_t as_of);
  /// A run over the members of a group: each message is drawn as if it came alone, but each member
  /// gets its messages in one go. False, and nothing done, where the group has to be asked message
  /// by message.
  bool Spread(const subject::MatchResult::Group& group, const Message& run, const Source& source,
              uint64_t as_of, bool picked_here);
  /// Another shard has chosen this one.
  void OnQueuePick(const MessageRecord& record);
  /// A member we chose on another shard was gone: choose among the rest. When nobody is left, the
  /// publisher learns it as if there had been nobody from the start.
  void OnBounce(const MessageRecord& record);

 private:
  bool CollectMembers(const subject::MatchResult::Group& group, const Message& run,
                      const Source& source);
  uint32_t LocalMembers(const subject::MatchResult::Group& group, uint64_t as_of) const;
  bool DeliverToLocalMember(const subject::MatchResult::Group& group, const Message& message,
                            const Source& source, uint32_t start);
  bool DeliverPicked(const MessageRecord& record, const Message& message);
  void Bounce(const MessageRecord& record, const Message& message);

  ShardCore& core_;
  LocalFanout& local_;
  ShardFanout& shards_;
  PeerFanout& peers_;
  QueueDraw draw_;
};

}  // namespace martlet::delivery
