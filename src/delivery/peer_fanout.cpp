#include "delivery/peer_fanout.h"

#include <algorithm>
#include <charconv>
#include <ranges>
#include <utility>

#include "base/contains_byte.h"
#include "delivery/gateway_recipient.h"
#include "delivery/leaf_output.h"
#include "delivery/leaf_peer.h"
#include "delivery/recipient.h"
#include "delivery/route_exports.h"
#include "delivery/route_recipient.h"
#include "delivery/stored_reads.h"
#include "proto/route_parser.h"
#include "subject/group_name.h"

namespace martlet::delivery {

using subject::Filter;
using subject::MatchResult;
using subject::RouteKey;

namespace {

// A quarter of the longest control line that a peer reads by default.
constexpr size_t kGroupListBytesMax = 16 << 10;

std::string PassedOn(uint32_t rank, const Source& source, std::string_view queue) {
  const std::string mark =
      kPassedOnMark + std::to_string(rank) + ':' + std::to_string(source.passed_links) + ' ';
  return mark + mark + std::string(queue);
}

// In a PUB a CR belongs to its subject, but between servers it separates fields. The peer would
// close the connection, or read a subject or a reply that no permission has judged.
bool PeerWouldMisread(const Message& message) {
  return base::ContainsByte(message.subject, '\r') || base::ContainsByte(message.reply, '\r') ||
         base::ContainsByte(message.shown_subject, '\r');
}

}  // namespace

void PeerFanout::AddTarget(RouteKey route, std::string_view queue) {
  size_t i = 0;
  while (i < targets_used_ && i < kFewTargets && targets_[i].route != route) ++i;
  if (i == kFewTargets) [[unlikely]]
    i = PlaceAmongMany(route);
  if (i == targets_used_) {
    if (targets_used_++ == targets_.size()) targets_.emplace_back();
    targets_[i].route = route;
    targets_[i].queues.clear();
  }
  if (queue.empty()) return;
  std::string& queues = targets_[i].queues;
  if (!queues.empty()) queues += ' ';
  queues += queue;
}

size_t PeerFanout::PlaceAmongMany(RouteKey route) {
  return places_.try_emplace(route, targets_used_).first->second;
}

bool PeerFanout::PickRemote(const MatchResult::Group& group, uint32_t pick) {
  for (const Filter* filter : group.remote) {
    const uint32_t weight = filter->weight();
    if (pick < weight) {
      AddTarget(filter->route(), group.told);
      return true;
    }
    pick -= weight;
  }
  return false;
}

void PeerFanout::SendToTargets(const Message& message, const Source& source) {
  SharedPayload* shared = nullptr;
  for (size_t i = 0; i < targets_used_; ++i) {
    SendToRoute(targets_[i].route, targets_[i].queues, message, source, shared);
  }
  if (shared != nullptr) shared->Release();
  ForgetTargets();
}

void PeerFanout::ForgetTargets() {
  // Not clear(), which would free the table.
  for (size_t i = kFewTargets; i < targets_used_; ++i) places_.erase(targets_[i].route);
  targets_used_ = 0;
}

void PeerFanout::SendPickAgain(const Message& message, const Source& source) {
  for (size_t i = 0; i < targets_used_; ++i)
    targets_[i].queues = PassedOn(kLowestRank, source, targets_[i].queues);
  SendToTargets(message, source);
}

void PeerFanout::PassOnTo(const Filter& filter, const Message& message, const Source& source) {
  const bool is_marked = filter.rank() != 0 || TakesPassedOn(filter);
  const uint32_t rank = std::max(filter.rank(), kLowestRank);
  SharedPayload* shared = nullptr;
  SendToRoute(filter.route(),
              is_marked ? PassedOn(rank, source, filter.queue()) : std::string(filter.queue()),
              message, source, shared);
  if (shared != nullptr) shared->Release();
}

bool PeerFanout::ReturnToCaller(std::string_view queue, const Message& request,
                                const Source& source) {
  constexpr uint32_t kHighestRank = UINT32_MAX;  // ends the search in this cluster
  if (request.reply.empty() || request.reply.starts_with('$') ||
      source.passed_rank == kHighestRank || !IsExported(request, *core_.options))
    return false;
  MatchResult match;  // the result of the cache is in use
  core_.index.Match(request.account, request.reply, match);
  // A shorter filter is taken for that of an observer.
  const auto order = [](const Filter* one) {
    return std::pair(one->text().size(), !one->remote() || one->rank() == 0);
  };
  const Filter* inbox = nullptr;
  const auto consider = [&](const Filter* one) {
    if (inbox == nullptr || order(one) > order(inbox)) inbox = one;
  };
  std::ranges::for_each(match.plain, consider);
  std::ranges::for_each(match.remote, consider);
  std::ranges::for_each(match.leaves, consider);
  if (inbox == nullptr || !inbox->remote() || inbox->rank() == 0) return false;
  SharedPayload* shared = nullptr;
  SendToRoute(inbox->route(), PassedOn(kHighestRank, source, queue), request, source, shared);
  if (shared != nullptr) shared->Release();
  return true;
}

void PeerFanout::SendToRoute(RouteKey route, std::string_view queues, const Message& message,
                             const Source& source, SharedPayload*& shared) {
  if (own_reply_ != nullptr && message.reply.data() == own_reply_) [[unlikely]]
    return SendWithOtherReply(route, queues, message, source, shared);
  if (PeerWouldMisread(message)) [[unlikely]]
    return core_.stats.refused.Add(message.count);
  if (queues.size() > kGroupListBytesMax && SendInParts(route, queues, message, source, shared))
      [[unlikely]]
    return;
  const unsigned shard = subject::ShardOf(route);
  if (shard == core_.shard) {
    const auto found = core_.routes.find(route);
    if (found == core_.routes.end()) return DeliverToLink(route, queues, message, source);
    return DeliverToRoute(route, *found->second, queues, message, source);
  }
  for (uint32_t next = 0; next < message.count;) {
    const uint32_t left = message.count - next;
    const uint32_t count = message.picks == nullptr ? shards_.CountForRecord(message, left)
                                                    : shards_.CountOfPicks(message, left);
    MessageRecord record = {.kind = RecordKind::kRouted,
                            .publisher = source.id,
                            .publisher_shard = static_cast<uint8_t>(source.shard),
                            .route = route,
                            .origin = source.origin,
                            .queue = queues,
                            .message = message.Part(next, count)};
    const bool whole = count == message.count;
    SharedPayload* of_piece = nullptr;
    shards_.Forward(shard, record, whole ? shared : of_piece);
    if (of_piece != nullptr) of_piece->Release();
    next += count;
  }
}

// Thousands of importers may use one name, and too long a line would close the connection. Only a
// Martlet is sent the names that tell them apart, and it takes a copy for one group alone.
bool PeerFanout::SendInParts(RouteKey route, std::string_view queues, const Message& message,
                             const Source& source, SharedPayload*& shared) {
  if (IsPassedOn(queues)) return false;
  std::string first;
  std::vector<std::string_view> later;
  size_t room = kGroupListBytesMax;
  for (const auto word : std::views::split(queues, ' ')) {
    const std::string_view name(word.begin(), word.end());
    const bool may_wait = subject::ChosenGroup(name) != name;
    if (may_wait && name.size() >= room) {
      later.push_back(name);
      continue;
    }
    if (may_wait) room -= name.size() + 1;
    first.append(first.empty() ? "" : " ").append(name);
  }
  if (later.empty()) return false;
  SendToRoute(route, first, message, source, shared);
  for (const std::string_view name : later)
    SendToRoute(route, PassedOn(kLowestRank, source, name), message, source, shared);
  return true;
}

void PeerFanout::SendWithOtherReply(RouteKey route, std::string_view queues, Message message,
                                    const Source& source, SharedPayload*& shared) {
  message.reply = other_reply_;
  SendToRoute(route, queues, message, source, shared);
}

bool PeerFanout::PassOn(const MatchResult::Group& group, const Message& message,
                        const Source& source, bool have_left) {
  const Filter* next = nullptr;
  const Filter* other = nullptr;
  const auto consider = [&](const Filter& filter) {
    if (filter.weight() == 0) return;
    if (filter.rank() == 0 && other == nullptr) other = &filter;
    if (filter.rank() > source.passed_rank && (next == nullptr || filter.rank() < next->rank()))
      next = &filter;
  };
  for (const Filter* filter : group.remote) consider(*filter);
  for (const Filter* filter : group.leaves) {
    if (filter->rank() != 0) consider(*filter);
  }
  if (next == nullptr && (other == nullptr || !have_left)) return false;
  PassOnTo(next != nullptr ? *next : *other, message, source);
  return true;
}

bool PeerFanout::TakePassedOnMark(std::string_view& queues, Source& source) {
  std::string_view rest = queues;
  const std::string_view mark = proto::TakeQueue(rest);
  if (!mark.starts_with(kPassedOnMark) || proto::TakeQueue(rest) != mark) return false;
  uint32_t rank = 0;
  const char* const colon = std::from_chars(mark.begin() + 1, mark.end(), rank).ptr;
  if (rank == 0) return false;
  uint8_t links = kPassedLinksMax;
  if (colon != mark.end()) std::from_chars(colon + 1, mark.end(), links);
  const bool is_routed = IsRouted(source.origin);
  source.passed_rank = is_routed ? rank : kLowestRank;
  source.passed_links =
      static_cast<uint8_t>(std::min(links, kPassedLinksMax) + (is_routed ? 0 : 1));
  queues = rest;
  return true;
}

void PeerFanout::OnRouted(const MessageRecord& record) {
  const Source source = {nullptr, record.publisher, record.publisher_shard, UINT64_MAX,
                         record.origin};
  const auto found = core_.routes.find(record.route);
  if (found == core_.routes.end())
    return DeliverToLink(record.route, record.queue, record.message, source);
  DeliverToRoute(record.route, *found->second, record.queue, record.message, source);
}

// Unlike a route, a link does not hold all its publishers: one of thousands must not stop the hub.
void PeerFanout::DeliverToLink(RouteKey key, std::string_view queues, const Message& message,
                               const Source& source) {
  if (!core_.gateways.empty()) {
    const auto gateway = core_.gateways.find(key);
    if (gateway != core_.gateways.end()) {
      GatewayRecipient& link = *gateway->second;
      if (queues_.Holds(key, source)) [[unlikely]]
        link.ExpectFromHeld(BytesOnLink(message));
      DeliverToGateway(link, queues, message, source);
      return queues_.OnQueued(key, link.pending_bytes(), message, source);
    }
  }
  const auto found = core_.leaves.find(key);
  if (found == core_.leaves.end() || found->second.output->connection().closing())
    return core_.stats.lost_routes.Add(message.count);
  LeafOutput& output = *found->second.output;
  const LeafPeer& peer = *found->second.peer;
  if (const auth::Permissions* const limits = output.connection().read_limits();
      limits != nullptr && MayShowStored(message, source) && ShowsDenied(message, *limits, {}))
      [[unlikely]] {
    for (uint32_t i = 0; i < message.count; ++i) {
      const Message answer = message.Part(i, 1);
      const std::optional<OwnedMessage> error = Withhold(answer, *limits, {});
      DeliverToLink(key, queues, error ? error->view() : answer, source);
    }
    return;
  }
  if (queues_.Holds(key, source)) [[unlikely]]
    output.ExpectFromHeld(BytesOnLink(message));
  const auto send = [&](const Message& sent) {
    if (output.marks() && ReachesRoutes(message, source, *core_.options)) [[unlikely]]
      return output.DeliverMarked(sent, queues, peer.takes_headers, source.origin);
    output.Deliver(sent, queues, peer.takes_headers, source.origin);
  };
  if (peer.import == nullptr) {
    send(message);
  } else {
    queues = subject::GroupsInImporter(queues, renamed_groups_);
    Message imported = message;
    imported.subject = peer.import->ToLocal(message.subject, renamed_);
    SetTrail(imported, message.trail(), core_.TrailStepFor(message), trail_);
    send(imported);
  }
  local_.Pace(output.connection(), output.pending_bytes(), source);
  queues_.OnQueued(key, output.pending_bytes(), message, source);
}

void PeerFanout::DeliverToGateway(GatewayRecipient& gateway, std::string_view queues,
                                  const Message& message, const Source& source) {
  if (gateway.closing()) return core_.stats.lost_routes.Add(message.count);
  gateway.Deliver(message, queues, source.origin);
  if (gateway.is_full() && source.rules().can_be_held && core_.options->stall_fast_producers &&
      gateway.Hold(source.id, source.shard)) [[unlikely]]
    HoldPublisher(source.id, source.shard);
}

void PeerFanout::OnHold(const HoldRecord& record) {
  const bool holds = record.kind == RecordKind::kHold;
  if (const auto client = core_.clients.find(record.publisher); client != core_.clients.end())
    return holds ? client->second->Hold() : client->second->Release();
  const auto gateway = core_.inbound_gateways.find(record.publisher);
  if (gateway == core_.inbound_gateways.end()) return;
  holds ? gateway->second->OnHeld() : gateway->second->OnReleased();
}

void PeerFanout::HoldPublisher(uint64_t publisher, unsigned shard) {
  OnOrTo(shard, {RecordKind::kHold, publisher});
}

void PeerFanout::ReleasePublisher(uint64_t publisher, unsigned shard) {
  OnOrTo(shard, {RecordKind::kRelease, publisher});
}

// A route is never closed for what waits for it. Above the bound its publishers wait until there is
// room: the reference lets them go on after some milliseconds, and grows until there is no memory.
// Source: docs/internals/spec/cluster-behaviour.md section 13.
void PeerFanout::DeliverToRoute(RouteKey key, RouteRecipient& route, std::string_view queues,
                                const Message& message, const Source& source) {
  IsForClientsOnly(source.origin) ? route.DeliverToClients(message, queues)
                                  : route.Deliver(message, queues);
  if (!route.has_room()) [[unlikely]] {
    queues_.OnRouteFull(key);
    if (source.rules().can_be_held && route.Hold(source.id, source.shard))
      HoldPublisher(source.id, source.shard);
  }
}

void PeerFanout::OnOrTo(unsigned shard, const HoldRecord& record) {
  if (shard == core_.shard) return OnHold(record);
  core_.outbox.SendPlain(shard, record);
}

}  // namespace martlet::delivery
