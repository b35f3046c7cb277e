#include "delivery/queue_members.h"

#include <utility>

#include "base/hash.h"
#include "delivery/recipient.h"
#include "subject/group_name.h"

namespace martlet::delivery {
namespace {

using Listing = Subscription::Listing;

// Its output is lost, unlike that of a client that the server closes in good order.
bool IsBroken(const Recipient& client) {
  return client.closing() && (client.close_reason() == CloseReason::kClientClosed ||
                              !proto::FlushesOutput(client.close_reason()));
}

MemberConditions::Rules* NewRules(const Subscription& member) {
  return new MemberConditions::Rules{
      member.owner().checks(), member.client().shared_user(),
      member.is_shadow() ? member.shadow().link->shared_from_this() : nullptr};
}

}  // namespace

QueueMembers::~QueueMembers() {
  for (base::ListNode* next = rosters_.First(); next != nullptr;) {
    delete static_cast<QueueRoster*>(std::exchange(next, rosters_.Next(*next)));
  }
}

void QueueMembers::List(Subscription& member) {
  if (!Tracks(member)) return;
  if (member.is_shadow()) {
    shadows_[&member.owner()].push_back(&member);
    if (member.owner().listing() != Listing::kListed) return;
  }
  Insert(member);
  for (Subscription* const shadow : ShadowsOf(member)) Insert(*shadow);
}

void QueueMembers::Insert(Subscription& member) {
  QueueRoster& roster = RosterFor(member);
  DropConditions(member);
  roster.Insert(MakeConditions(member), core_.index.reclaimer(), core_.shard);
  if (member.listing() == Listing::kChanging) roster.EndChange();
  member.set_listing(Listing::kListed);
}

bool QueueMembers::Unlist(Subscription& member, bool returns) {
  if (member.listing() != Listing::kListed) return false;
  QueueRoster& roster = RosterFor(member);
  if (returns) roster.BeginChange();
  roster.Erase(ConditionsOf(member));
  member.set_listing(returns ? Listing::kChanging : Listing::kUnlisted);
  bool is_needed = !roster.has_unconditional();
  for (Subscription* const shadow : ShadowsOf(member)) is_needed |= Unlist(*shadow, returns);
  return is_needed;
}

uint64_t QueueMembers::ClassesOf(const Subscription& member) const {
  uint64_t classes = PickFence::ClassOf(*member.filter);
  for (const Subscription* shadow : ShadowsOf(member))
    classes |= PickFence::ClassOf(*shadow->filter);
  return classes;
}

std::span<Subscription* const> QueueMembers::ShadowsOf(const Subscription& member) const {
  const auto found = shadows_.find(&member);
  if (found == shadows_.end()) return {};
  return found->second;
}

void QueueMembers::UpdatePermissions(Subscription& member) {
  if (member.listing() != Listing::kListed) return;
  subject::Reclaimer& reclaimer = core_.index.reclaimer();
  if (MemberConditions* known = ConditionsOf(member)) {
    reclaimer.Retire(core_.shard, RosterFor(member).ReplaceRules(*known, NewRules(member)));
  } else if (MemberConditions* made = MakeConditions(member)) {
    // In this order, so that readers find it all the time.
    RosterFor(member).Insert(made, reclaimer, core_.shard);
    RosterFor(member).Erase(nullptr);
  }
  for (Subscription* const shadow : ShadowsOf(member)) UpdatePermissions(*shadow);
}

void QueueMembers::Remove(Subscription& member) {
  if (!Tracks(member)) return;
  subject::Filter& filter = *member.filter;
  QueueRoster& roster = RosterFor(member);
  if (member.listing() == Listing::kChanging) roster.EndChange();
  Unlist(member, false);
  DropConditions(member);
  if (member.is_shadow()) {
    const auto siblings = shadows_.find(&member.owner());
    std::erase(siblings->second, &member);
    if (siblings->second.empty()) shadows_.erase(siblings);
  }
  if (IsBroken(member.client()) && !roster.has_unconditional()) {
    const uint64_t group = base::TableHash(filter.queue(), filter.account());
    ++broken_[group];
    fence_.After(PickFence::ClassOf(filter), [this, group] {
      if (--broken_[group] == 0) broken_.erase(group);
    });
  }
  if (filter.members(core_.shard) > 1) return;
  filter.ListForWriter(core_.shard, core_.index.shards()).set_roster(nullptr);
  roster.Unlink();
  core_.index.reclaimer().Retire(core_.shard, &roster);
}

bool QueueMembers::TakeCredit(const Subscription& member) {
  MemberConditions* const conditions = ConditionsOf(member.owner());
  return conditions == nullptr || conditions->TakeCredit();
}

void QueueMembers::ReturnCredit(const Subscription& member) {
  conditions_.at(&member)->counted->credit.fetch_add(1, std::memory_order_relaxed);
}

Subscription* QueueMembers::FindReserved(uint32_t id) const {
  const auto found = limited_.find(id);
  return found == limited_.end() ? nullptr : found->second;
}

bool QueueMembers::HasBroken(subject::AccountId account, std::string_view queue,
                             const subject::MatchResult::Group* group) const {
  if (broken_.contains(base::TableHash(subject::LocalGroup(queue), account))) return true;
  if (group == nullptr) return false;
  for (const subject::Filter* filter : group->filters) {
    for (subject::Subscriber* member : filter->local(core_.shard)) {
      if (IsBroken(AsSubscription(member).client())) return true;
    }
  }
  return false;
}

bool QueueMembers::IsOpen(const subject::MatchResult::Group& group) const {
  if (!group.remote.empty() || !group.leaves.empty() || core_.index.shards() == 1) return true;
  for (const subject::Filter* filter : group.filters) {
    for (unsigned shard = 0; shard < core_.index.shards(); ++shard) {
      const QueueRoster* roster = RosterOf(*filter, shard);
      if (roster != nullptr && roster->IsOpen()) return true;
    }
  }
  return false;
}

QueueRoster& QueueMembers::RosterFor(const Subscription& member) {
  if (QueueRoster* known = RosterOf(*member.filter, core_.shard)) return *known;
  auto* const roster = new QueueRoster();
  rosters_.PushBack(*roster);
  member.filter->ListForWriter(core_.shard, core_.index.shards()).set_roster(roster);
  return *roster;
}

MemberConditions* QueueMembers::ConditionsOf(const Subscription& member) const {
  const auto found = conditions_.find(&member);
  return found == conditions_.end() ? nullptr : found->second.get();
}

// Null for a member that takes every message.
MemberConditions* QueueMembers::MakeConditions(Subscription& member) {
  if (member.max == 0 && member.checks() == ReceiveChecks::kNone && !member.is_shadow())
    return nullptr;
  MemberConditions& made = *(conditions_[&member] = std::make_unique<MemberConditions>());
  made.rules.store(NewRules(member), std::memory_order_relaxed);
  MemberConditions* const of_owner = member.is_shadow() ? ConditionsOf(member.owner()) : nullptr;
  if (of_owner != nullptr && of_owner->id != 0) made.counted = of_owner;
  if (member.max > 0 || made.counted != &made) {
    do {
      made.id = ++last_id_;
    } while (made.id == 0 || !limited_.emplace(made.id, &member).second);
    made.credit.store(member.max - member.delivered, std::memory_order_relaxed);
  }
  return &made;
}

void QueueMembers::DropConditions(const Subscription& member) {
  auto node = conditions_.extract(&member);
  if (node.empty()) return;
  limited_.erase(node.mapped()->id);
  core_.index.reclaimer().Retire(core_.shard, node.mapped().release());
}

}  // namespace martlet::delivery
