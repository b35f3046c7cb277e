// Sends messages to other shards.
#pragma once

#include <cstdint>

#include "delivery/origin.h"
#include "delivery/shard_core.h"

namespace martlet::delivery {

inline subject::ShardSet Only(unsigned shard) { return subject::ShardSet{1} << shard; }

/// Cuts runs into records that fit the rings, and decides whether payloads are copied or shared.
///
/// Ownership:  a part of Delivery.
/// Thread:     its shard's.
class ShardFanout {
 public:
  explicit ShardFanout(ShardCore& core) : core_(core) {}

  /// For the plain subscriptions of each of the shards.
  void ForwardPlain(subject::ShardSet shards, const Message& message, const Source& source,
                    const subject::MatchResult& match);
  /// For members of a queue group on that shard.
  void ForwardPicks(unsigned shard, const subject::MatchResult::Group& group, const Message& picks,
                    const Source& source);
  /// Sends one record. A large payload is lent or copied once for all records, as `shared`, which
  /// begins as null and which the caller releases.
  void Forward(unsigned shard, MessageRecord& record, SharedPayload*& shared);
  /// How many of the next messages of a run go in one record: all where it can be lent, as many as
  /// take a small part of a ring where they are small, else one.
  uint32_t CountForRecord(const Message& message, uint32_t left) const;
  /// How many of the next picked messages go in one record.
  uint32_t CountOfPicks(const Message& picks, uint32_t left) const;

 private:
  uint32_t RunBytesMax() const;
  uint32_t CopiesOn(unsigned shard, const subject::MatchResult& match) const;

  ShardCore& core_;
};

}  // namespace martlet::delivery
