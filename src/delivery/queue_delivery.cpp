#include "delivery/queue_delivery.h"

#include <algorithm>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "delivery/gateway_choice.h"
#include "delivery/leaf_peer.h"
#include "delivery/recipient.h"
#include "delivery/request_info.h"
#include "delivery/route_exports.h"
#include "subject/move_mark.h"

namespace martlet::delivery {

using subject::Filter;
using subject::MatchResult;
using subject::ShardSet;
using Search = QueueRoster::Search;

namespace {

uint32_t Members(const MatchResult::Group& group, unsigned shard) {
  uint32_t members = 0;
  for (const Filter* filter : group.filters) members += filter->members(shard);
  return members;
}

uint32_t MembersOn(const MatchResult::Group& group, ShardSet shards) {
  uint32_t members = 0;
  for (ShardSet left = group.shards & shards; left != 0; left &= left - 1)
    members += Members(group, subject::FirstOf(left));
  return members;
}

uint32_t TotalMembers(const MatchResult::Group& group) {
  uint32_t members = 0;
  for (const Filter* filter : group.filters) members += filter->TotalMembers();
  return members;
}

// In the `route` of a bounce, where a pick has its reservation.
constexpr uint32_t kRefusedByMembers = 1;
// Of Source::passed_links in the `as_of` of a pick, above any count of messages.
constexpr unsigned kLinksShift = 56;

bool HasRefusingMember(const MatchResult::Group& group, unsigned shard, const Message& message) {
  for (const Filter* filter : group.filters) {
    for (subject::Subscriber* subscriber : filter->local(shard)) {
      const Subscription& listed = AsSubscription(subscriber);
      const Subscription& member = listed.owner();
      if (!member.client().closing() && !member.used_up() &&
          !LocalFanout::Takes(listed, message, {}))
        return true;
    }
  }
  return false;
}

// Whether the publisher may have sent more since this pick.
bool MayBeOvertaken(const MessageRecord& pick, const Recipient* publisher) {
  const bool is_of_run = pick.message.stride != 0;
  return publisher == nullptr || is_of_run || publisher->traffic().in_msgs != pick.as_of;
}

// Whether a second draw must leave out that link, whoever subscribes behind it.
bool IsClosedTo(const Filter& filter, const Message& message, const Source& source) {
  const leaf::Holder holder = PeerOf(filter).holder;
  if (holder == leaf::Holder::kRoutedLink) return false;
  if (source.passed_links > kPassedLinksMax) return true;
  // Such a hub would forget the count.
  if (holder == leaf::Holder::kUplink && source.passed_links > 0 && !TakesPassedOn(filter))
    return true;
  // Each leaf link puts its own account in the place of the caller's. Back at the first server, a
  // service would take an importer's request for one of its own account.
  return !IsOfGateway(filter) && !message.leaf_origin().empty() &&
         MayHaveRequestInfo(message.payload_line(0).substr(0, message.header_bytes));
}

// Only a Martlet can take a message for a group alone, so this omits the other peers whose plain
// subscribers have had their copy, even if the group then loses it.
MatchResult::Group ForSecondDraw(const MatchResult::Group& group, const MatchResult& match,
                                 const Message& message, const Source& source) {
  absl::flat_hash_set<subject::RouteKey> served;
  for (const Filter* plain : match.remote) {
    if (plain->rank() == 0) served.insert(plain->route());
  }
  for (const Filter* plain : match.leaves) {
    if (plain->rank() == 0) served.insert(TargetOf(*plain));
  }
  MatchResult::Group rest = {.queue = group.queue,
                             .told = group.told,
                             .filters = group.filters,
                             .shards = group.shards,
                             .stamp = group.stamp};
  for (const Filter* filter : group.remote) {
    if (!served.contains(filter->route())) rest.remote.push_back(filter);
  }
  for (const Filter* filter : group.leaves) {
    if (IsClosedTo(*filter, message, source)) continue;
    if (!served.contains(filter->route()) || LeafFanout::MayPassOn(*filter, message, source))
      rest.leaves.push_back(filter);
  }
  return rest;
}

}  // namespace

[[gnu::always_inline]] inline bool QueueDelivery::FindTaker(const MatchResult::Group& group,
                                                            unsigned shard, const Message& message,
                                                            Search search, uint32_t& reserved) {
  for (const Filter* filter : group.filters) {
    core_.outbox.NotePick(PickFence::ClassOf(*filter));
    const QueueRoster* const roster = RosterOf(*filter, shard);
    if (roster != nullptr && roster->TakesAny(message)) [[likely]]
      return true;
  }
  return FindConditionalTaker(group, shard, message, search, reserved);
}

// A reservation names the member, so the search begins at a random one.
bool QueueDelivery::FindConditionalTaker(const MatchResult::Group& group, unsigned shard,
                                         const Message& message, Search search,
                                         uint32_t& reserved) {
  uint32_t draw = core_.random.Below(std::max(Members(group, shard), 1U));
  const size_t filters = group.filters.size();
  size_t first = 0;
  for (; first + 1 < filters; ++first) {
    const uint32_t members = group.filters[first]->members(shard);
    if (draw < members) break;
    draw -= members;
  }
  for (size_t i = 0; i < filters; ++i) {
    const QueueRoster* const roster = RosterOf(*group.filters[(first + i) % filters], shard);
    if (roster == nullptr) continue;
    if (const auto found = roster->Find(message, group.queue, search, draw)) {
      reserved = *found;
      return true;
    }
  }
  return false;
}

[[gnu::always_inline]] inline bool QueueDelivery::SendPick(const MatchResult::Group& group,
                                                           unsigned shard, const Message& message,
                                                           const Source& source, ShardSet tried,
                                                           Search search) {
  uint32_t reserved = 0;
  if (!FindTaker(group, shard, message, search, reserved)) return false;
  MessageRecord record = {
      .kind = RecordKind::kQueuePick,
      .publisher = source.id,
      .tried = tried,
      .publisher_shard = static_cast<uint8_t>(source.shard),
      .as_of = source.client == nullptr
                   ? source.passed_rank | uint64_t{source.passed_links} << kLinksShift
                   : source.client->traffic().in_msgs,
      .route = reserved,
      .origin = source.origin,
      .queue = group.queue,
      .message = message,
      .passed = subject::PassedFilters::Of(group.stamp, group.filters)};
  SharedPayload* shared = nullptr;
  shards_.Forward(shard, record, shared);
  if (shared != nullptr) shared->Release();
  return true;
}

bool QueueDelivery::DeliverToGroup(const MatchResult::Group& group, const Message& message,
                                   const Source& source) {
  // These groups only ask for the mark.
  if (message.is_in_transfer && group.queue.starts_with(subject::kTransferGroup) &&
      group.leaves.empty()) [[unlikely]]
    return false;
  if (message.trail_bytes != 0 && group.queue.starts_with(subject::kMoveGroup)) [[unlikely]]
    return false;
  if (message.count == 1) return DeliverOneToGroup(group, message, source, 0);
  if (Spread(group, message, source, false)) return true;
  bool delivered = false;
  for (uint32_t i = 0; i < message.count; ++i) {
    const Message part = message.Part(i, 1);
    delivered |= DeliverOneToGroup(group, part, source, 0);
    peers_.SendToTargets(part, source);
  }
  return delivered;
}

// The sender has drawn once for a name that covers several groups, or knows of only one of them. So
// each gets the message from here, unless that would take it where it has been or may not go.
void QueueDelivery::AddNamed(const MatchResult& match, std::string_view name,
                             const Message& message, const Source& source,
                             std::vector<const MatchResult::Group*>& named) {
  const auto leads_on = [&](const Filter* filter) {
    return PeerOf(*filter).holder == leaf::Holder::kRoutedLink ||
           leaves_.Reaches(*filter, message, source);
  };
  const std::span<const MatchResult::Group> groups = match.GroupsNamed(name);
  const size_t before = named.size();
  for (const MatchResult::Group& group : groups.size() > 1 ? groups : groups.first(0)) {
    if (!group.filters.empty() || !group.remote.empty() ||
        std::ranges::any_of(group.leaves, leads_on))
      named.push_back(&group);
  }
  if (named.size() == before && !groups.empty()) named.push_back(&groups.front());
}

bool QueueDelivery::DeliverNamed(const MatchResult::Group& group, const MatchResult& match,
                                 const Message& message, const Source& source) {
  if (message.count > 1 && !message.is_in_transfer && Spread(group, message, source, false))
    return true;
  bool delivered = false;
  for (uint32_t i = 0; i < message.count; ++i) {
    const Message part = message.Part(i, 1);
    delivered |= DeliverToGroup(group, part, source) || PassOn(group, match, part, source);
    if (message.count > 1) peers_.SendToTargets(part, source);
  }
  return delivered;
}

bool QueueDelivery::DeliverOneToGroup(const MatchResult::Group& group, const Message& message,
                                      const Source& source, ShardSet tried) {
  constexpr uint64_t kSteps = 2;
  core_.delivery_steps += kSteps;
  const ShardSet bounced_by = tried;
  const bool has_routes = !group.remote.empty() && ReachesRoutes(message, source, *core_.options);
  // The totals also count members that are younger than the match, or are just leaving. The shards
  // of the match are counted one by one if the draw has missed them all.
  for (bool trusts_totals = tried == 0;; trusts_totals = false) {
    const uint32_t local = trusts_totals ? TotalMembers(group) : MembersOn(group, ~tried);
    uint32_t total = local;
    if (has_routes) {
      for (const Filter* filter : group.remote) total += filter->weight();
    }
    if (total == 0) {
      return DeliverToNewMembers(group, message, source, bounced_by) ||
             SendAsLastResort(group, message, source, bounced_by);
    }

    uint32_t pick = core_.random.Below(total);
    if (pick >= local) {
      if (peers_.PickRemote(group, pick - local)) return true;
      continue;  // a weight went down meanwhile
    }
    ShardSet left = group.shards & ~tried;
    for (; left != 0; left &= left - 1) {
      const uint32_t members = Members(group, subject::FirstOf(left));
      if (pick < members) break;
      pick -= members;
    }
    if (left == 0) continue;

    const unsigned chosen = subject::FirstOf(left);
    if (chosen == core_.shard
            ? DeliverToLocalMember(group, message, source, pick) != nullptr
            : SendPick(group, chosen, message, source, bounced_by, Search::kReserve)) {
      return true;
    }
    tried |= Only(chosen);
  }
}

// Since the match, the last member may have handed over to one with another filter or shard. That
// takes a few round trips, so this shard has lost its CPU in between.
bool QueueDelivery::DeliverToNewMembers(const MatchResult::Group& group, const Message& message,
                                        const Source& source, ShardSet tried) {
  constexpr uint32_t kMatchesMax = 3;
  if (group.stamp.IsCurrent() || new_matches_ == kMatchesMax) return false;
  // Not by the cache, where the caller's match is.
  MatchResult match;
  core_.index.Match(message.account, message.subject, match);
  core_.delivery_steps += match.steps;
  const MatchResult::Group* const now = match.FindGroup(group.queue);
  if (now == nullptr) return false;
  ++new_matches_;
  const bool delivered = DeliverOneToGroup(
      {.queue = now->queue, .filters = now->filters, .shards = now->shards, .stamp = now->stamp},
      message, source, tried);
  --new_matches_;
  return delivered;
}

// A member whose limit is changing is not listed, but it has not left.
bool QueueDelivery::SendAsLastResort(const MatchResult::Group& group, const Message& message,
                                     const Source& source, ShardSet tried) {
  for (unsigned shard = 0; shard < core_.index.shards(); ++shard) {
    if (shard == core_.shard || (tried & Only(shard)) != 0) continue;
    if (SendPick(group, shard, message, source, tried, Search::kLastResort)) return true;
  }
  const Filter* const behind_link = leaves_.Pick(group, message, source);
  if (behind_link != nullptr) peers_.AddTarget(behind_link->route(), group.told);
  return behind_link != nullptr;
}

bool QueueDelivery::Spread(const MatchResult::Group& group, const Message& run,
                           const Source& source, bool picked_here) {
  if (!CollectMembers(group, run, source)) return false;
  const auto local_members = draw_.size();
  for (ShardSet left = picked_here ? 0 : group.shards & ~Only(core_.shard); left != 0;
       left &= left - 1) {
    const unsigned shard = subject::FirstOf(left);
    const uint32_t members = Members(group, shard);
    if (members != 0) {
      uint32_t reserved = 0;
      if (!FindTaker(group, shard, run, Search::kUnlimited, reserved)) return false;
      draw_.Add({.member = nullptr, .shard = shard, .route = 0, .weight = members});
    }
  }
  if (!picked_here && ReachesRoutes(run, source, *core_.options)) {
    for (const Filter* filter : group.remote) {
      if (const uint32_t weight = filter->weight()) draw_.AddRoute(filter->route(), weight);
    }
  }
  if (draw_.size() == 0 && !picked_here) CollectLeaves(group, run, source);
  const bool others = draw_.size() != local_members;
  if (draw_.size() == 0 || (others && run.payload.size() > MessageRecord::kInlineBytesMax)) {
    return false;
  }
  for (const QueueDraw::Share& share : draw_.Draw(run.count, local_members, core_.random)) {
    if (share.messages == 0) continue;
    const Message picked = run.Picked(draw_.picks(share), share.messages);
    if (share.member != nullptr) {
      local_.DeliverTo(*share.member, picked, source);
    } else if (share.route != 0) {
      SharedPayload* shared = nullptr;  // small ones go without
      peers_.SendToRoute(share.route, group.told, picked, source, shared);
    } else {
      shards_.ForwardPicks(share.shard, group, picked, source);
    }
  }
  return true;
}

void QueueDelivery::CollectLeaves(const MatchResult::Group& group, const Message& run,
                                  const Source& source) {
  core_.delivery_steps += group.leaves.size();
  uint32_t room = UINT32_MAX;
  for (const Filter* filter : group.leaves) {
    const uint32_t weight = std::min(filter->weight(), room);
    if (weight == 0 || IsOfGateway(*filter) || !leaves_.Reaches(*filter, run, source)) continue;
    room -= weight;
    draw_.AddRoute(filter->route(), weight);
  }
  if (draw_.size() != 0) return;
  if (const Filter* const nearest = leaves_.PickGateway(group, run, source))
    draw_.AddRoute(nearest->route(), 1);
}

// It may know only the filters of this server. Null: the group has gone.
inline const MatchResult::Group* QueueDelivery::GroupOf(const MessageRecord& pick) {
  if (!pick.passed.IsUsable())
    return core_.cache.Match(pick.message.account, pick.message.subject).FindGroup(pick.queue);
  if (pick.passed.filters.size() == 1 && passed_group_.filters.size() == 1) [[likely]] {
    passed_group_.filters.front() = pick.passed.filters.front();
  } else {
    passed_group_.filters.assign(pick.passed.filters.begin(), pick.passed.filters.end());
  }
  return &passed_group_;
}

void QueueDelivery::OnQueuePick(const MessageRecord& record) {
  const Message& run = record.message;
  if (run.count == 1) {
    if (!DeliverPicked(record, run)) Bounce(record, run);
    return;
  }
  const Source source = {nullptr, record.publisher, record.publisher_shard, UINT64_MAX,
                         record.origin};
  const MatchResult::Group* group = GroupOf(record);
  if (group != nullptr && Spread(*group, run, source, true)) return;
  for (uint32_t i = 0; i < run.count; ++i) {
    const Message message = run.Part(i, 1);
    if (!DeliverPicked(record, message)) Bounce(record, message);
  }
}

void QueueDelivery::OnBounce(const MessageRecord& record) {
  const auto client = core_.clients.find(record.publisher);
  const auto links = static_cast<uint8_t>(record.as_of >> kLinksShift);
  Recipient* publisher = client == core_.clients.end() || links != 0 ? nullptr : client->second;
  const Source source = {publisher,
                         record.publisher,
                         core_.shard,
                         UINT64_MAX,
                         record.origin,
                         links,
                         IsRouted(record.origin) ? static_cast<uint32_t>(record.as_of) : 0};
  const MatchResult& match = core_.cache.Match(record.message.account, record.message.subject);
  if (const MatchResult::Group* group = match.FindGroup(record.queue)) {
    // It cannot be delivered in order any more, so it shares the fate of the broken connection's
    // unread output.
    if (record.kind == RecordKind::kOrphan && MayBeOvertaken(record, publisher)) {
      return core_.stats.lost_interest.Add();
    }
    if (DrawAgain(*group, match, record.message, source, record.tried,
                  record.route == kRefusedByMembers))
      return;
  }
  core_.stats.lost_interest.Add();
  // A plain subscriber, such as a stream, has had the message and may answer.
  const bool has_others = !match.plain.empty() || !match.remote.empty() || !match.leaves.empty();
  if (publisher != nullptr && !publisher->closing() && !has_others) {
    local_.AnswerNoResponders(record.message, *publisher);
  }
}

bool QueueDelivery::DrawAgain(const MatchResult::Group& group, const MatchResult& match,
                              const Message& message, const Source& source, ShardSet tried,
                              bool was_refused) {
  if (!DeliverOneToGroup(ForSecondDraw(group, match, message, source), message, source, tried))
    return PassOn(group, match, message, source, was_refused);
  peers_.SendPickAgain(message, source);
  return true;
}

bool QueueDelivery::PassOn(const MatchResult::Group& group, const MatchResult& match,
                           const Message& message, Source source, bool was_refused) {
  const bool is_routed = IsRouted(source.origin);
  const bool is_linked = IsFromLeaf(source.origin) || IsFromGateway(source.origin);
  // JetStream has rules of its own for the copies that a hub sends to each member.
  if (!is_routed && (!is_linked || message.subject.starts_with('$') ||
                     group.queue.starts_with(subject::kTransferGroup)))
    return false;
  if (is_linked) source.passed_links = std::max<uint8_t>(source.passed_links, 1);
  const bool is_refused = was_refused || HasRefusingMembers(group, message);
  // Otherwise this server still announces the group, and a peer that takes no mark would choose it
  // again.
  const bool have_left =
      is_routed && !is_refused && std::ranges::none_of(group.leaves, [](const Filter* filter) {
        return PeerOf(*filter).holder == leaf::Holder::kDownlink;
      });
  const MatchResult::Group rest = ForSecondDraw(group, match, message, source);
  if (IsExported(message, *core_.options) && peers_.PassOn(rest, message, source, have_left))
    return true;
  const Filter* link = is_routed ? PickForRouted(rest, message, have_left) : nullptr;
  if (link != nullptr && PeerOf(*link).holder == leaf::Holder::kUplink &&
      peers_.ReturnToCaller(group.told, message, source))
    return true;
  if (link == nullptr && !is_refused) link = leaves_.PickToPassOn(rest, message, source);
  if (link != nullptr) peers_.PassOnTo(*link, message, source);
  return link != nullptr;
}

bool QueueDelivery::HasRefusingMembers(const MatchResult::Group& group,
                                       const Message& message) const {
  if (HasRefusingMember(group, core_.shard, message)) return true;
  for (const Filter* filter : group.filters) {
    for (unsigned shard = 0; shard < core_.index.shards(); ++shard) {
      const QueueRoster* const roster = RosterOf(*filter, shard);
      if (roster != nullptr && roster->Refuses(message, group.queue)) return true;
    }
  }
  return false;
}

// A hub, or a link of another kind of server. A routed message does not usually go there.
const Filter* QueueDelivery::PickForRouted(const MatchResult::Group& group, const Message& message,
                                           bool have_left) {
  MatchResult::Group links = {.queue = group.queue, .filters = {}, .remote = {}, .leaves = {}};
  for (const Filter* filter : group.leaves) {
    if (IsOfGateway(*filter)) continue;
    if (PeerOf(*filter).holder == leaf::Holder::kUplink || (have_left && filter->rank() == 0))
      links.leaves.push_back(filter);
  }
  const Source unrouted = {
      .client = nullptr, .id = 0, .shard = core_.shard, .origin = Origin::kServer};
  return leaves_.Pick(links, message, unrouted);
}

// Fills `draw_` with the members of this shard that take messages. False when one of them may
// come to a limit within the run, or two share a connection, whose messages would change places.
bool QueueDelivery::CollectMembers(const MatchResult::Group& group, const Message& run,
                                   const Source& source) {
  draw_.Clear();
  const uint64_t mark = local_.NextMark();
  for (const Filter* filter : group.filters) {
    for (subject::Subscriber* subscriber : filter->local(core_.shard)) {
      Subscription& subscription = AsSubscription(subscriber);
      if (!LocalFanout::Takes(subscription, run, source)) continue;
      if (local_.MayReachLimit(subscription, run) || !subscription.client().TakeMark(mark))
        return false;
      draw_.Add({.member = &subscription, .shard = core_.shard, .route = 0, .weight = 1});
    }
  }
  return true;
}

bool QueueDelivery::TakeCredit(const Subscription& member, const Message& message,
                               const Source& source) {
  return LocalFanout::Takes(member, message, source) && members_.TakeCredit(member);
}

bool QueueDelivery::DeliverReserved(uint32_t id, const Message& message, const Source& source) {
  Subscription* const member = members_.FindReserved(id);
  if (member == nullptr) return false;
  if (local_.DeliverTo(*member, message, source)) return true;
  members_.ReturnCredit(*member);
  return false;
}

// Walks once around the members of this shard, from number `start` on.
const Subscription* QueueDelivery::DeliverToLocalMember(const MatchResult::Group& group,
                                                        const Message& message,
                                                        const Source& source, uint32_t start) {
  const uint32_t members = Members(group, core_.shard);
  for (uint32_t step = 0; step < members; ++step) {
    uint32_t number = (start + step) % members;
    for (const Filter* filter : group.filters) {
      const auto local = filter->local(core_.shard);
      if (number < local.size()) {
        Subscription& member = AsSubscription(local[number]);
        if (member.owner().max > 0 && !TakeCredit(member, message, source)) [[unlikely]]
          break;
        if (local_.DeliverTo(member, message, source)) return &member;
        break;
      }
      number -= static_cast<uint32_t>(local.size());
    }
  }
  return nullptr;
}

bool QueueDelivery::DeliverPicked(const MessageRecord& record, const Message& message) {
  const Source source = {nullptr, record.publisher, record.publisher_shard, UINT64_MAX,
                         record.origin};
  if (record.route != 0 && DeliverReserved(record.route, message, source)) return true;
  const MatchResult::Group* group = GroupOf(record);
  if (group == nullptr) return false;
  const uint32_t members = Members(*group, core_.shard);
  const bool delivered =
      members != 0 &&
      DeliverToLocalMember(*group, message, source, core_.random.Below(members)) != nullptr;
  local_.ExpireSubscriptions();
  return delivered;
}

std::optional<QueueDelivery::Pick> QueueDelivery::Draw(const MatchResult::Group& group,
                                                       const Message& message, const Source& source,
                                                       bool reserves) {
  std::vector<std::pair<Pick, uint32_t>> weighted;
  weighted.reserve(core_.index.shards());
  for (unsigned shard = 0; shard < core_.index.shards(); ++shard) {
    weighted.emplace_back(Pick{.shard = shard}, Members(group, shard));
  }
  const auto add_routes = [&] {
    if (!IsExported(message, *core_.options)) return;
    for (const Filter* filter : group.remote) {
      weighted.emplace_back(Pick{subject::ShardOf(filter->route()), filter->route()},
                            filter->weight());
    }
  };
  bool has_routes = source.rules().reaches_routes;
  if (has_routes) add_routes();
  for (;;) {
    uint32_t total = 0;
    for (const auto& [pick, weight] : weighted) total += weight;
    if (total == 0) {
      // What another server has sent for members that have left goes on to a third.
      if (const Filter* const filter = leaves_.Pick(group, message, source))
        return Pick{subject::ShardOf(filter->route()), filter->route()};
      if (std::exchange(has_routes, true) || !IsRouted(source.origin)) return std::nullopt;
      add_routes();
      continue;
    }
    auto chosen = weighted.begin();
    for (uint32_t at = core_.random.Below(total); at >= chosen->second; ++chosen)
      at -= chosen->second;
    Pick& pick = chosen->first;
    if (pick.route != 0) return pick;
    if (pick.shard == core_.shard ? AnyTaker(group, message, source) != nullptr
                                  : !reserves || FindTaker(group, pick.shard, message,
                                                           Search::kLastResort, pick.reserved)) {
      return pick;
    }
    chosen->second = 0;
  }
}

const Subscription* QueueDelivery::DeliverDrawn(const MatchResult::Group& group,
                                                const Message& message, const Source& source,
                                                uint32_t reserved) {
  const Subscription* const member = reserved == 0 ? nullptr : members_.FindReserved(reserved);
  if (member != nullptr && DeliverReserved(reserved, message, source)) return member;
  return DeliverToLocalMember(group, message, source,
                              core_.random.Below(std::max(Members(group, core_.shard), 1U)));
}

const Subscription* QueueDelivery::AnyTaker(const MatchResult::Group& group, const Message& message,
                                            const Source& source) {
  const Subscription* taker = nullptr;
  uint32_t takers = 0;
  for (const Filter* filter : group.filters) {
    for (subject::Subscriber* subscriber : filter->local(core_.shard)) {
      const Subscription& member = AsSubscription(subscriber);
      if (LocalFanout::Takes(member, message, source) && core_.random.Below(++takers) == 0)
        taker = &member;
    }
  }
  return taker;
}

// A chosen member was not there any more: the publisher's shard chooses again.
void QueueDelivery::Bounce(const MessageRecord& record, const Message& message) {
  MessageRecord bounced = record;
  const MatchResult& match = core_.cache.Match(message.account, message.subject);
  const MatchResult::Group* const group = match.FindGroup(record.queue);
  const bool broken = members_.HasBroken(message.account, record.queue, group);
  bounced.route =
      group != nullptr && HasRefusingMember(*group, core_.shard, message) ? kRefusedByMembers : 0;
  bounced.kind = broken ? RecordKind::kOrphan : RecordKind::kBounce;
  bounced.tried |= Only(core_.shard);
  bounced.message = message;
  bounced.passed = {};
  if (bounced.shared != nullptr) bounced.shared->Acquire();
  core_.outbox.Send(record.publisher_shard, bounced);
}

}  // namespace martlet::delivery
