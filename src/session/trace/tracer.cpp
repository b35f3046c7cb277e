#include "session/trace/tracer.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "base/clock.h"
#include "proto/event_source.h"
#include "proto/route_parser.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::session {

bool Tracer::Takes(const proto::TraceRequest& request) const {
  constexpr size_t kDestinationBytesMax = 512;  // the control line must fit into any route
  const std::string_view to = request.destination;
  return bytes_ < kBytesMax && to.size() <= kDestinationBytesMax && subject::IsValidLiteral(to) &&
         subject::MaySend(subject::Purpose::kResponse, to);
}

bool Tracer::Trace(const Message& message, const proto::TraceRequest& request,
                   const Ingress& ingress) {
  constexpr size_t kBytesOfTrace = 4096;
  constexpr uint64_t kSteps = 128;
  context_.operation_steps += kSteps;
  const Source source = {nullptr, ingress.from.id, context_.shard, UINT64_MAX,
                         ingress.from.is_route ? Origin::kRoute : Origin::kClient};
  const uint64_t number = ++traces_;
  Pending& pending = pending_[number];
  pending.traced = std::make_shared<TracedMessage>(
      TracedMessage{{message, message.payload.substr(0, message.header_bytes),
                     message.payload.substr(message.header_bytes)},
                    source,
                    request.is_probe,
                    number});
  pending.destination = request.destination;
  bytes_ += pending.bytes = kBytesOfTrace + message.subject.size() + message.payload.size();
  pending.steps.AddIngress(ingress.from, context_.accounts[message.account].name,
                           ingress.unmapped.empty() ? message.subject : ingress.unmapped,
                           ingress.error);
  if (!ingress.unmapped.empty()) pending.steps.AddMapping(message.subject);
  const bool is_taken = ingress.error.empty() && Spread(message, source, ingress.queues, pending);
  OnAnswered(number);
  return is_taken;
}

// Within one account, and then through its service imports.
bool Tracer::Spread(const Message& message, Source source, std::string_view queues,
                    Pending& pending) {
  const subject::MatchResult& match = context_.cache.Match(message.account, message.subject);
  source.as_of = match.as_of;
  const auto traced = std::make_shared<const TracedMessage>(
      TracedMessage{{message, message.payload.substr(0, message.header_bytes),
                     message.payload.substr(message.header_bytes)},
                    source,
                    pending.traced->is_probe,
                    pending.traced->number,
                    pending.traced->message.view().account});
  bytes_ += message.payload.size();
  pending.bytes += message.payload.size();
  Parts parts = Divide(match, queues, traced, pending.hops);
  pending.awaited += parts.size();
  auto own = parts.extract(context_.shard);
  bool is_taken = !parts.empty();
  for (auto& [shard, part] : parts)
    context_.outbox.SendPlain(shard, TraceRecord{.part = part.release()});
  if (!own.empty()) is_taken |= Perform(std::move(own.mapped()));
  if (source.rules().follows_imports) is_taken |= FollowImports(message, source, pending);
  return is_taken;
}

bool Tracer::FollowImports(const Message& message, const Source& source, Pending& pending) {
  Source publisher = source;
  publisher.client = context_.clients.at(source.id);
  publisher.as_of = UINT64_MAX;
  const bool is_probe = pending.traced->is_probe;
  Message followed = message;
  if (is_probe) followed.reply = {};
  ServiceImports& imports = context_.delivery->imports();
  const auto deliver = [&](const accounts::Link& link, const Message& request) {
    pending.steps.AddServiceImport(context_.accounts[request.account].name, message.subject,
                                   request.subject);
    if (link.terms().allow_trace && bytes_ < kBytesMax) {
      // Other servers send their events in the exporter's account.
      std::string destination;
      imports.replies().Add(
          {.link = link,
           .importer = message.account,
           .reply = proto::FindHeader(message.payload.substr(0, message.header_bytes),
                                      proto::kTraceDestHeader),
           .many_responses = true},
          destination);
      return Spread(WithOwnHeader(request, proto::kTraceDestHeader, destination).view(), source, {},
                    pending);
    }
    return is_probe ||
           context_.delivery->PublishAs(Untraced(request).view(), publisher,
                                        context_.cache.Match(request.account, request.subject));
  };
  return imports.Follow(followed, publisher, context_.cache.Match(message.account, message.subject),
                        deliver);
}

// As Delivery::Publish() and PublishRouted().
Tracer::Parts Tracer::Divide(const subject::MatchResult& match, std::string_view queues,
                             const std::shared_ptr<const TracedMessage>& traced, uint64_t& hops) {
  const Message message = traced->message.view();
  Source source = traced->source;
  const bool is_routed = IsRouted(source.origin);
  if (!is_routed) source.client = context_.clients.at(source.id);
  const std::string_view own_hop =
      is_routed ? proto::FindHeader(message.payload.substr(0, message.header_bytes),
                                    proto::kTraceHopHeader)
                : "";
  Parts parts;
  const auto part_of = [&](unsigned shard) -> TracePart& {
    std::unique_ptr<TracePart>& part = parts[shard];
    if (part == nullptr) part = std::make_unique<TracePart>();
    part->traced = traced;
    return *part;
  };
  const auto add_route = [&](subject::RouteKey key, std::string_view queue) {
    std::vector<TracePart::Route>& routes = part_of(subject::ShardOf(key)).routes;
    auto route = std::ranges::find(routes, key, &TracePart::Route::key);
    if (route == routes.end()) {
      const std::string hop =
          std::string(own_hop) + (own_hop.empty() ? "" : ".") + std::to_string(++hops);
      route = routes.insert(routes.end(), {key, {}, hop});
    }
    if (!queue.empty()) route->queues.append(route->queues.empty() ? "" : " ").append(queue);
  };
  const auto add_group = [&](const subject::MatchResult::Group& group) {
    const auto pick = context_.delivery->queues().Draw(group, message, source, !traced->is_probe);
    if (!pick) return;
    if (pick->route != 0) return add_route(pick->route, group.queue);
    part_of(pick->shard).groups.push_back({std::string(group.queue), pick->reserved});
  };
  for (subject::ShardSet left = match.plain_shards; left != 0; left &= left - 1) {
    part_of(static_cast<unsigned>(std::countr_zero(left))).has_plain = true;
  }
  if (!is_routed) {
    for (const subject::Filter* filter : match.remote) add_route(filter->route(), {});
    for (const subject::MatchResult::Group& group : match.groups) add_group(group);
  }
  for (std::string_view name; !(name = proto::TakeQueue(queues)).empty();) {
    if (const auto* const group = match.FindGroup(name)) add_group(*group);
  }
  return parts;
}

void Tracer::OnRecord(const TraceRecord& record) {
  std::unique_ptr<TracePart> part(static_cast<TracePart*>(record.part));
  if (part->is_done) return OnDone(*part);
  Perform(std::move(part));
}

bool Tracer::Perform(std::unique_ptr<TracePart> part) {
  return PerformPart(std::move(part), context_, [this](std::unique_ptr<TracePart> done) {
    const unsigned origin = done->traced->source.shard;
    if (origin == context_.shard) return OnDone(*done);
    context_.outbox.SendPlain(origin, TraceRecord{.part = done.release()});
  });
}

void Tracer::OnDone(const TracePart& part) {
  const TracedMessage& traced = *part.traced;
  pending_.at(traced.number).steps.Append(part.steps);
  // Another member gets what one that has left was drawn for, without a step in the trace.
  for (const TracePart::Group& group : part.groups) {
    if (traced.is_probe) break;
    const OwnedMessage untraced = Untraced(traced.message.view());
    context_.delivery->queues().OnBounce({.kind = RecordKind::kBounce,
                                          .publisher = traced.source.id,
                                          .origin = traced.source.origin,
                                          .queue = group.queue,
                                          .message = untraced.view()});
    context_.delivery->local().ExpireSubscriptions();
  }
  OnAnswered(traced.number);
}

void Tracer::OnAnswered(uint64_t number) {
  if (--pending_.at(number).awaited > 0) return;
  const Pending pending = std::move(pending_.extract(number).mapped());
  bytes_ -= pending.bytes;
  std::string server;
  json::Writer json(server);
  proto::WriteEventSource(context_.settings->options, context_.settings->info,
                          context_.next_event_sequence++, base::UnixNanoseconds(), json);
  const Message traced = pending.traced->message.view();
  const OwnedMessage event({.account = traced.account, .subject = pending.destination}, {},
                           TraceEvent(server, traced, pending.hops, pending.steps));
  context_.delivery->Respond(event.view(), /*trusted=*/true);
}

}  // namespace martlet::session
