#include "delivery/queue_delivery.h"

#include "delivery/recipient.h"

namespace martlet::delivery {

using subject::Filter;
using subject::MatchResult;
using subject::ShardSet;

namespace {

uint32_t Members(const MatchResult::Group& group, unsigned shard) {
  uint32_t members = 0;
  for (const Filter* filter : group.filters) members += filter->members(shard);
  return members;
}

}  // namespace

bool QueueDelivery::DeliverToGroup(const MatchResult::Group& group, const Message& message,
                                   const Source& source, uint64_t as_of) {
  if (message.count == 1) return DeliverOneToGroup(group, message, source, 0, as_of);
  if (Spread(group, message, source, as_of, false)) return true;
  bool delivered = false;
  for (uint32_t i = 0; i < message.count; ++i) {
    const Message part = message.Part(i, 1);
    delivered |= DeliverOneToGroup(group, part, source, 0, as_of);
    peers_.SendToTargets(part, source);
  }
  return delivered;
}

bool QueueDelivery::DeliverOneToGroup(const MatchResult::Group& group, const Message& message,
                                      const Source& source, ShardSet tried, uint64_t as_of) {
  constexpr uint64_t kSteps = 2;
  core_.delivery_steps += kSteps;
  const unsigned shards = core_.index.shards();
  for (;;) {
    uint32_t total = 0;
    for (unsigned shard = 0; shard < shards; ++shard) {
      if ((tried & Only(shard)) == 0) total += Members(group, shard);
    }
    if (source.rules().reaches_routes) {
      for (const Filter* filter : group.remote) total += filter->weight();
    }
    if (total == 0) return false;

    uint32_t pick = core_.random.Below(total);
    unsigned chosen = 0;
    for (; chosen < shards; ++chosen) {
      if ((tried & Only(chosen)) != 0) continue;
      const uint32_t members = Members(group, chosen);
      if (pick < members) break;
      pick -= members;
    }
    if (chosen == shards) {
      if (source.rules().reaches_routes && peers_.PickRemote(group, pick)) return true;
      continue;  // a count went down between the two loops: draw again
    }

    if (chosen != core_.shard) {
      MessageRecord record = {.kind = RecordKind::kQueuePick,
                              .publisher = source.id,
                              .tried = tried,
                              .publisher_shard = static_cast<uint8_t>(source.shard),
                              .as_of = as_of,
                              .origin = source.origin,
                              .queue = group.queue,
                              .message = message};
      SharedPayload* shared = nullptr;
      shards_.Forward(chosen, record, shared);
      if (shared != nullptr) shared->Release();
      return true;
    }
    if (DeliverToLocalMember(group, message, source, pick)) return true;
    tried |= Only(core_.shard);
  }
}

bool QueueDelivery::Spread(const MatchResult::Group& group, const Message& run,
                           const Source& source, uint64_t as_of, bool picked_here) {
  if (!CollectMembers(group, run, source)) return false;
  const auto local_members = draw_.size();
  const unsigned shards = picked_here ? 0 : core_.index.shards();
  for (unsigned shard = 0; shard < shards; ++shard) {
    const uint32_t members = shard == core_.shard ? 0 : Members(group, shard);
    if (members != 0) {
      draw_.Add({.member = nullptr, .shard = shard, .route = 0, .weight = members});
    }
  }
  if (!picked_here && source.rules().reaches_routes) {
    for (const Filter* filter : group.remote) {
      const subject::RouteKey route = filter->route();
      if (filter->weight() == 0) continue;
      draw_.Add({.member = nullptr,
                 .shard = subject::ShardOf(route),
                 .route = route,
                 .weight = filter->weight()});
    }
  }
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
      peers_.SendToRoute(share.route, group.queue, picked, source, shared);
    } else {
      shards_.ForwardPicks(share.shard, group.queue, picked, source, as_of);
    }
  }
  return true;
}

void QueueDelivery::OnQueuePick(const MessageRecord& record) {
  const Message& run = record.message;
  if (run.count > 1) {
    const Source source = {nullptr, record.publisher, record.publisher_shard, record.as_of,
                           record.origin};
    const MatchResult& match = core_.cache.Match(run.account, run.subject);
    const MatchResult::Group* group = match.FindGroup(record.queue);
    if (group != nullptr && Spread(*group, run, source, 0, true)) return;
  }
  for (uint32_t i = 0; i < run.count; ++i) {
    const Message message = run.Part(i, 1);
    if (!DeliverPicked(record, message)) Bounce(record, message);
  }
}

void QueueDelivery::OnBounce(const MessageRecord& record) {
  const auto client = core_.clients.find(record.publisher);
  Recipient* publisher = client == core_.clients.end() ? nullptr : client->second;
  const Source source = {publisher, record.publisher, core_.shard, UINT64_MAX, record.origin};
  const MatchResult& match = core_.cache.Match(record.message.account, record.message.subject);
  if (const MatchResult::Group* group = match.FindGroup(record.queue)) {
    if (DeliverOneToGroup(*group, record.message, source, record.tried, match.as_of)) {
      return peers_.SendToTargets(record.message, source);
    }
    if (source.origin == Origin::kRoute && peers_.PassOn(*group, record.message, source)) return;
  }
  core_.stats.lost_interest.Add();
  if (publisher != nullptr && !publisher->closing()) {
    local_.AnswerNoResponders(record.message, *publisher);
  }
}

// Fills `draw_` with the members of this shard that take messages. False when one of them may
// come to a limit within the run.
bool QueueDelivery::CollectMembers(const MatchResult::Group& group, const Message& run,
                                   const Source& source) {
  draw_.Clear();
  for (const Filter* filter : group.filters) {
    if (filter->active_since(core_.shard) > source.as_of) continue;
    for (subject::Subscriber* subscriber : filter->local(core_.shard)) {
      Subscription& subscription = AsSubscription(subscriber);
      if (!LocalFanout::Takes(subscription, run, source)) continue;
      if (local_.MayReachLimit(subscription, run)) return false;
      draw_.Add({.member = &subscription, .shard = core_.shard, .route = 0, .weight = 1});
    }
  }
  return true;
}

uint32_t QueueDelivery::LocalMembers(const MatchResult::Group& group, uint64_t as_of) const {
  uint32_t members = 0;
  for (const Filter* filter : group.filters) {
    if (filter->active_since(core_.shard) <= as_of) members += filter->members(core_.shard);
  }
  return members;
}

// Walks once around the members of this shard, from number `start` on.
bool QueueDelivery::DeliverToLocalMember(const MatchResult::Group& group, const Message& message,
                                         const Source& source, uint32_t start) {
  const uint32_t members = LocalMembers(group, source.as_of);
  for (uint32_t step = 0; step < members; ++step) {
    uint32_t number = (start + step) % members;
    for (const Filter* filter : group.filters) {
      if (filter->active_since(core_.shard) > source.as_of) continue;
      const auto local = filter->local(core_.shard);
      if (number < local.size()) {
        if (local_.DeliverTo(AsSubscription(local[number]), message, source)) return true;
        break;
      }
      number -= static_cast<uint32_t>(local.size());
    }
  }
  return false;
}

bool QueueDelivery::DeliverPicked(const MessageRecord& record, const Message& message) {
  const Source source = {nullptr, record.publisher, record.publisher_shard, record.as_of,
                         record.origin};
  const MatchResult& match = core_.cache.Match(message.account, message.subject);
  const MatchResult::Group* group = match.FindGroup(record.queue);
  if (group == nullptr) return false;
  const uint32_t members = LocalMembers(*group, source.as_of);
  const bool delivered =
      members != 0 && DeliverToLocalMember(*group, message, source, core_.random.Below(members));
  local_.ExpireSubscriptions();
  return delivered;
}

// A chosen member was not there any more: the publisher's shard chooses again.
void QueueDelivery::Bounce(const MessageRecord& record, const Message& message) {
  MessageRecord bounced = record;
  bounced.kind = RecordKind::kBounce;
  bounced.tried |= Only(core_.shard);
  bounced.message = message;
  if (bounced.shared != nullptr) bounced.shared->Acquire();
  core_.outbox.Send(record.publisher_shard, bounced);
}

}  // namespace martlet::delivery
