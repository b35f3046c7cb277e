#include "delivery/delivery.h"

#include <algorithm>

#include "base/check.h"
#include "delivery/move_tags.h"
#include "delivery/recipient.h"
#include "delivery/route_exports.h"
#include "delivery/stored_reads.h"
#include "proto/route_parser.h"
#include "subject/group_name.h"
#include "subject/reserved.h"

namespace martlet::delivery {

using subject::Filter;
using subject::MatchResult;
using subject::ShardSet;

namespace {

// The names of thousands of groups are in no cache.
constexpr uint64_t kFindGroupSteps = 8;

// A hub sends each member a copy of its own, which they would mark at different moments.
bool NeedsTransferMark(const Message& message, const Source& source, const MatchResult& match) {
  return (match.marks & MatchResult::kTransfer) != 0 && !message.is_in_transfer &&
         source.origin != Origin::kUplink;
}

// Only the first server tags it, so that all copies have the same tag.
std::string_view MissingMoveTag(const Message& message, const Source& source,
                                const MatchResult& match) {
  return (match.marks & MatchResult::kMove) != 0 && source.rules().reaches_gateways
             ? NextMoveTag(match, message.trail())
             : std::string_view();
}

[[gnu::always_inline]] inline bool NeedsMark(const Message& message, const Source& source,
                                             const MatchResult& match) {
  return match.marks != 0 && (NeedsTransferMark(message, source, match) ||
                              !MissingMoveTag(message, source, match).empty());
}

}  // namespace

// The first step for each message. It notes the links; true: it is done with the message.
[[gnu::always_inline]] inline bool Delivery::GoesOnlyToLink(const Message& message,
                                                            const Source& source,
                                                            const MatchResult& match) {
  if (match.leaves.empty() || !leaves_.AddTargets(match, message, source)) [[likely]]
    return false;
  peers_.SendToTargets(message, source);
  return true;
}

// Routes, like links, are only noted, so that each gets one copy with its groups.
[[gnu::always_inline]] inline bool Delivery::FanOutPlain(const Message& message,
                                                         const Source& source,
                                                         const MatchResult& match) {
  bool delivered = local_.DeliverPlain(match, message, source);
  const ShardSet others = match.plain_shards & ~Only(core_.shard);
  if (others != 0) {
    shards_.ForwardPlain(others, message, source, match);
    delivered = true;
  }
  if (!match.remote.empty() && ReachesRoutes(message, source, *core_.options)) {
    for (const Filter* filter : match.remote) peers_.AddTarget(filter->route(), {});
  }
  return delivered;
}

[[gnu::always_inline]] inline bool Delivery::Finish(const Message& message, const Source& source,
                                                    const MatchResult& match) {
  bool delivered = peers_.has_targets();
  if (delivered) peers_.SendToTargets(message, source);
  local_.ExpireSubscriptions();
  if (match.crossings != 0) [[unlikely]]
    delivered |= imports_.Cross(message, source, match);
  return delivered;
}

bool Delivery::PublishMarked(Message message, std::optional<std::string_view> queues,
                             const Source& source, const MatchResult& match) {
  if (const std::string_view tag = MissingMoveTag(message, source, match); !tag.empty()) {
    std::string trail;
    AddMoveTag(message, tag, trail);
    return PublishLinked(message, queues, source, match);
  }
  if (source.origin == Origin::kUplink && queues == subject::kHubTransferGroup) {
    // A successor is named both groups. A cluster of nats-servers draws again when the leader
    // leaves this one, and then sends a second copy.
    const MatchResult::Group* const own = match.FindGroup(subject::kTransferGroup);
    if (own != nullptr && !own->filters.empty()) return true;
  }
  message.is_in_transfer = true;
  return PublishLinked(message, queues, source, match);
}

[[gnu::always_inline]] inline bool Delivery::FanOut(const Message& message, const Source& source,
                                                    const MatchResult& match) {
  if (NeedsMark(message, source, match)) [[unlikely]]
    return PublishMarked(message, std::nullopt, source, match);
  if (GoesOnlyToLink(message, source, match)) return true;
  bool delivered = FanOutPlain(message, source, match);
  for (const MatchResult::Group& group : match.groups) {
    delivered |= queues_.DeliverToGroup(group, message, source);
  }
  return Finish(message, source, match) || delivered;
}

bool Delivery::Publish(const Message& message, Recipient* publisher, const MatchResult& match) {
  if (match.empty()) return false;
  if (message.count > 1 && !GoesInOne(message, match))
    return PublishOneByOne(message, publisher, match);
  const Source source = {publisher, publisher == nullptr ? 0 : publisher->id(), core_.shard,
                         UINT64_MAX, publisher == nullptr ? own_origin_ : Origin::kClient};
  if (!message.reply.empty() && publisher != nullptr && publisher->read_limits() != nullptr)
      [[unlikely]]
    return PublishLimited(message, source, match);
  return FanOut(message, source, match);
}

bool Delivery::PublishLimited(const Message& request, const Source& source,
                              const MatchResult& match) {
  if (!MayBeStoredRead(request, match)) return PublishAs(request, source, match);
  return PublishAs(RestrictRead(request, source.client->read_limits(), *core_.options).view(),
                   source, match);
}

bool Delivery::PublishAs(const Message& message, const Source& source, const MatchResult& match) {
  return FanOut(message, source, match);
}

void Delivery::Respond(const Message& response, bool trusted) {
  if (!subject::MaySend(subject::Purpose::kResponse, response.subject)) return;
  const MatchResult& match = core_.cache.Match(response.account, response.subject);
  if (trusted || response.subject.starts_with("_R_.")) {  // no client can choose such a reply
    Publish(response, nullptr, match);
    return;
  }
  const Source source = {
      .client = nullptr, .id = 0, .shard = core_.shard, .origin = Origin::kResponse};
  if (GoesOnlyToLink(response, source, match)) return;
  FanOutPlain(response, source, match);
  for (const MatchResult::Group& group : match.groups) {
    queues_.DeliverToGroup(group, response, source);
  }
  peers_.SendToTargets(response, source);
  local_.ExpireSubscriptions();
}

// A delivery may end subscriptions, so each message looks anew.
bool Delivery::PublishOneByOne(const Message& run, Recipient* publisher, const MatchResult& match) {
  bool delivered = Publish(run.Part(0, 1), publisher, match);
  for (uint32_t i = 1; i < run.count; ++i) delivered |= Publish(run.Part(i, 1), publisher);
  return delivered;
}

// False for a run when a connection has several of the subscriptions: its messages would change
// places. Connections of other shards are looked at there.
bool Delivery::GoesInOne(const Message& message, const MatchResult& match) {
  if (message.count == 1) return true;
  if (!match.groups.empty()) {
    return match.plain.empty() && match.remote.empty() && match.leaves.empty() &&
           match.groups.size() == 1;
  }
  return local_.RunGoesInOneToPlain(match);
}

// A name that is repeated must not become a mark on a route, nor multiply the message.
[[gnu::always_inline]] inline void Delivery::FindNamed(std::string_view queues,
                                                       const Message& message, const Source& source,
                                                       const MatchResult& match) {
  named_.clear();
  for (std::string_view name; !(name = proto::TakeQueue(queues)).empty();) {
    core_.delivery_steps += kFindGroupSteps;
    if (match.has_namesakes) [[unlikely]] {
      queues_.AddNamed(match, name, message, source, named_);
    } else if (const MatchResult::Group* const group = match.FindGroup(name)) {
      named_.push_back(group);
    }
  }
  std::ranges::sort(named_);
  named_.erase(std::unique(named_.begin(), named_.end()), named_.end());
}

bool Delivery::PublishLinked(const Message& message, std::optional<std::string_view> queues,
                             const Source& source, const MatchResult& match) {
  const bool has_groups = !queues || !queues->empty();
  if (queues && queues->starts_with(kPassedOnMark) && PublishPassedOn(message, *queues, source))
      [[unlikely]]
    return true;
  if (message.count > 1 &&
      !(has_groups ? GoesInOne(message, match) : local_.RunGoesInOneToPlain(match))) {
    bool delivered = false;
    for (uint32_t i = 0; i < message.count; ++i) {
      delivered |= PublishLinked(message.Part(i, 1), queues, source,
                                 core_.cache.Match(message.account, message.subject));
    }
    return delivered;
  }
  if (!queues) return PublishAs(message, source, match);
  if (NeedsMark(message, source, match) ||
      (!queues->empty() && source.origin == Origin::kUplink && !message.is_in_transfer &&
       queues->find(subject::kHubTransferGroup) != std::string_view::npos)) [[unlikely]]
    return PublishMarked(message, queues, source, match);
  if (GoesOnlyToLink(message, source, match)) return true;
  bool delivered = FanOutPlain(message, source, match);
  FindNamed(*queues, message, source, match);
  for (const MatchResult::Group* const group : named_)
    delivered |= queues_.DeliverNamed(*group, match, message, source);
  return Finish(message, source, match) || delivered;
}

// Source: docs/internals/spec/route-protocol.md sections 5.3, 5.4; reference
// processInboundRoutedMsg.
void Delivery::PublishRouted(const Message& message, std::string_view queues, uint64_t route,
                             const MatchResult& match) {
  Source source = {.client = nullptr, .id = route, .shard = core_.shard, .origin = Origin::kRoute};
  if (TakeMark(kForClientsOnly, queues))
    source.origin = source.origin.With(Origin::kIsForClientsOnly);
  if (queues.starts_with(kPassedOnMark) && PublishPassedOn(message, queues, source)) [[unlikely]]
    return;
  const bool in_one = message.count == 1 || (queues.empty() && local_.RunGoesInOneToPlain(match));
  if (in_one) return PublishRoutedOne(message, queues, source, match);
  if (match.plain.empty() && match.leaves.empty() && SpreadRouted(message, queues, source, match))
    return;
  for (uint32_t i = 0; i < message.count; ++i) {
    // A delivery may end subscriptions, so each message looks anew.
    PublishRoutedOne(message.Part(i, 1), queues, source,
                     core_.cache.Match(message.account, message.subject));
  }
}

// A run for one group and nobody else.
bool Delivery::SpreadRouted(const Message& run, std::string_view queues, const Source& source,
                            const MatchResult& match) {
  const std::string_view name = proto::TakeQueue(queues);
  if (!proto::TakeQueue(queues).empty()) return false;
  const MatchResult::Group* group = match.FindGroup(name);
  if (group == nullptr || (match.has_namesakes && !subject::IsExactGroup(name))) return false;
  const bool done = queues_.Spread(*group, run, source, false);
  local_.ExpireSubscriptions();
  return done;
}

void Delivery::PublishRoutedOne(const Message& message, std::string_view queues,
                                const Source& source, const MatchResult& match) {
  if (GoesOnlyToLink(message, source, match)) return;
  bool delivered = FanOutPlain(message, source, match);
  const auto serve = [&](const MatchResult::Group* group) {
    delivered |= queues_.DeliverOneToGroup(*group, message, source, 0) ||
                 queues_.PassOn(*group, match, message, source);
  };
  for (std::string_view name, rest = queues; !(name = proto::TakeQueue(rest)).empty();) {
    if (match.has_namesakes) [[unlikely]] {
      FindNamed(queues, message, source, match);
      std::ranges::for_each(named_, serve);
      break;
    }
    core_.delivery_steps += kFindGroupSteps;
    if (const MatchResult::Group* const group = match.FindGroup(name)) serve(group);
  }
  if (peers_.has_targets()) {
    peers_.SendToTargets(message, source);
    delivered = true;
  }
  local_.ExpireSubscriptions();
  if ((match.crossings & MatchResult::kOwnReply) != 0) [[unlikely]]
    delivered |= imports_.Return(message, source);
  // Its interest may have gone while the message was on its way; that is a gap with a cause.
  if (!delivered) core_.stats.lost_interest.Add(message.count);
}

// The plain subscriptions have had their copy from the first server.
bool Delivery::PublishPassedOn(const Message& run, std::string_view queues, Source source) {
  if (!PeerFanout::TakePassedOnMark(queues, source)) return false;
  source.client = nullptr;  // so that a pick takes the mark along
  const std::string_view queue = proto::TakeQueue(queues);
  for (uint32_t i = 0; i < run.count; ++i) {
    const Message message = run.Part(i, 1);
    const MatchResult& match = core_.cache.Match(message.account, message.subject);
    const MatchResult::Group* const group = match.FindGroup(queue);
    if (group == nullptr || !queues_.DrawAgain(*group, match, message, source))
      core_.stats.lost_interest.Add();
    local_.ExpireSubscriptions();
  }
  return true;
}

[[gnu::always_inline]] inline void Delivery::OnMessage(const Message& message, const Source& source,
                                                       const subject::PassedFilters& passed) {
  const bool delivered = passed.IsUsable() ? local_.DeliverPlain(passed.filters, message, source)
                                           : MatchAndDeliver(message, source);
  // The last subscriber may have gone while the message was on its way; that is a gap with a cause.
  if (!delivered) core_.stats.lost_interest.Add(message.count);
}

void Delivery::OnRecord(std::span<const char> bytes) {
  if (!SimpleRecord::Is(bytes)) return OnOtherRecord(bytes);
  const SimpleRecord record = SimpleRecord::Decode(bytes);
  core_.oldest_forwarded_ns = std::min(core_.oldest_forwarded_ns, record.read_ns);
  OnMessage(record.message, record.source, record.passed);
  local_.ExpireSubscriptions();
}

void Delivery::OnOtherRecord(std::span<const char> bytes) {
  switch (KindOf(bytes)) {
    case RecordKind::kStall:
      return local_.OnStall(DecodePlain<StallRecord>(bytes));
    case RecordKind::kFence:
      return fence_.OnRecord(DecodePlain<FenceRecord>(bytes));
    case RecordKind::kHold:
    case RecordKind::kRelease:
      return peers_.OnHold(DecodePlain<HoldRecord>(bytes));
    default:
      break;
  }
  MessageRecord record = MessageRecord::Decode(bytes);
  core_.oldest_forwarded_ns = std::min(core_.oldest_forwarded_ns, record.read_ns);
  const base::BufferRef memory(record.shared == nullptr ? nullptr
                                                        : core_.outbox.Keep(*record.shared));
  record.message.memory = memory.get();
  switch (record.kind) {
    case RecordKind::kMessage:
      OnMessage(record.message,
                {nullptr, record.publisher, record.publisher_shard, record.as_of, record.origin},
                record.passed);
      break;
    case RecordKind::kQueuePick:
      queues_.OnQueuePick(record);
      break;
    case RecordKind::kRouted:
      peers_.OnRouted(record);
      break;
    default:
      DCHECK(record.kind == RecordKind::kBounce || record.kind == RecordKind::kOrphan);
      queues_.OnBounce(record);
      break;
  }
  local_.ExpireSubscriptions();
}

bool Delivery::MatchAndDeliver(const Message& message, const Source& source) {
  const MatchResult& match = source.origin == Origin::kStreamResponse
                                 ? core_.cache.MatchOnce(message.account, message.subject)
                                 : core_.cache.Match(message.account, message.subject);
  const bool is_reply = (match.crossings & MatchResult::kOwnReply) != 0;
  bool delivered = false;
  if (GoesInOne(message, match)) {
    delivered = local_.DeliverPlain(match, message, source);
  } else {
    for (uint32_t i = 0; i < message.count; ++i) {
      delivered |= local_.DeliverPlain(core_.cache.Match(message.account, message.subject),
                                       message.Part(i, 1), source);
      local_.ExpireSubscriptions();
    }
  }
  if (is_reply) [[unlikely]] {
    local_.ExpireSubscriptions();
    delivered |= imports_.Return(message, source);
  }
  return delivered;
}

}  // namespace martlet::delivery
