// Keeps the rosters of this shard's queue members up to date.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "delivery/pick_fence.h"
#include "delivery/queue_roster.h"
#include "delivery/subscription.h"

namespace martlet::delivery {

/// Null: the shard has no member.
inline QueueRoster* RosterOf(const subject::Filter& filter, unsigned shard) {
  const subject::LocalList* list = filter.list(shard);
  return list == nullptr ? nullptr : static_cast<QueueRoster*>(list->roster());
}

/// Other shards pick only listed members. To leave or to change its limit, a member is unlisted,
/// receives the picks made until then (PickFence), and only then is removed or listed again.
/// Its shadows do the same with it. They are listed after it, and removed before it.
///
/// Plain subscriptions are ignored, and so is everything on a server with one shard.
///
/// Ownership:  a part of Delivery; owns the rosters and the conditions.
/// Thread:     its shard's.
class QueueMembers {
 public:
  QueueMembers(ShardCore& core, PickFence& fence) : core_(core), fence_(fence) {}
  ~QueueMembers();
  QueueMembers(const QueueMembers&) = delete;
  QueueMembers& operator=(const QueueMembers&) = delete;

  /// After SubjectIndex::Add, or after Unlist() and the fence.
  void List(Subscription& member);
  /// `returns`: it will be listed again. True if picks may be on their way that no other member
  /// takes.
  bool Unlist(Subscription& member, bool returns);
  /// For the fence: the classes of its filter and of those of its shadows.
  uint64_t ClassesOf(const Subscription& member) const;
  /// After a reload.
  void UpdatePermissions(Subscription& member);
  /// Before it leaves the index.
  void Remove(Subscription& member);

  /// For a message that was not reserved. False: the rest of the member's limit is.
  bool TakeCredit(const Subscription& member);
  /// For a reserved message that the member did not take.
  void ReturnCredit(const Subscription& member);
  /// The member of a reserved pick; null if it is gone.
  Subscription* FindReserved(uint32_t id) const;
  /// Whether a pick that nobody takes was made for a connection that has broken since. `group` is
  /// null if no member is left.
  bool HasBroken(subject::AccountId account, std::string_view queue,
                 const subject::MatchResult::Group* group) const;
  /// Whether the group takes messages. The index alone also shows members that are leaving.
  bool IsOpen(const subject::MatchResult::Group& group) const;

 private:
  bool Tracks(const Subscription& member) const {
    return member.filter->queued() && core_.index.shards() > 1;
  }
  std::span<Subscription* const> ShadowsOf(const Subscription& member) const;
  void Insert(Subscription& member);
  QueueRoster& RosterFor(const Subscription& member);
  MemberConditions* ConditionsOf(const Subscription& member) const;
  MemberConditions* MakeConditions(Subscription& member);
  void DropConditions(const Subscription& member);

  ShardCore& core_;
  PickFence& fence_;
  base::LinkedList rosters_;
  absl::flat_hash_map<const Subscription*, std::unique_ptr<MemberConditions>> conditions_;
  absl::flat_hash_map<uint32_t, Subscription*> limited_;  // by MemberConditions::id
  absl::flat_hash_map<const Subscription*, std::vector<Subscription*>> shadows_;  // by owner
  uint32_t last_id_ = 0;
  absl::flat_hash_map<uint64_t, uint32_t> broken_;  // members that await the fence, by group hash
};

}  // namespace martlet::delivery
