#include "session/trace/tracer.h"

#include <utility>

#include "base/clock.h"
#include "proto/event_source.h"
#include "session/trace/trace_division.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::session {

bool Tracer::Takes(const Message& message, const proto::TraceRequest& request) const {
  constexpr size_t kDestinationBytesMax = 512;  // the control line must fit into any route
  const std::string_view to = request.destination;
  return bytes_ < kBytesMax && to.size() <= kDestinationBytesMax && subject::IsValidLiteral(to) &&
         subject::MaySend(subject::Purpose::kResponse, to) && !subject::IsForServersOnly(to) &&
         TraceOriginOf(message).empty();
}

bool Tracer::Trace(const Message& message, const proto::TraceRequest& request,
                   const Ingress& ingress) {
  constexpr size_t kBytesOfTrace = 4096;
  constexpr uint64_t kSteps = 128;
  context_.operation_steps += kSteps;
  Source source = {nullptr, ingress.from.id, context_.shard};
  if (ingress.from.is_route) source.origin = Origin::kRoute;
  if (ingress.from.is_gateway) source.origin = Origin::kGateway;
  if (ingress.from.is_link)
    source.origin = ingress.is_from_hub ? Origin::kUplink : Origin::kDownlink;
  const uint64_t number = ++traces_;
  Pending& pending = pending_[number];
  pending.traced = std::make_shared<TracedMessage>(
      TracedMessage{{message, message.payload.substr(0, message.header_bytes),
                     message.payload.substr(message.header_bytes)},
                    source,
                    request.is_probe,
                    number});
  pending.destination = request.destination;
  pending.message_bytes =
      ingress.announced_bytes != 0 ? ingress.announced_bytes : message.payload.size();
  bytes_ += pending.bytes = kBytesOfTrace + message.subject.size() + message.payload.size();
  pending.steps.AddIngress(ingress.from, context_.accounts[message.account].name,
                           ingress.unmapped.empty() ? message.subject : ingress.unmapped,
                           ingress.error);
  if (!ingress.unmapped.empty()) pending.steps.AddMapping(message.subject);
  const bool is_taken = ingress.error.empty() && Spread(message, source, ingress.queues, pending);
  OnAnswered(number);
  return is_taken;
}

// Through the service imports first, as the reference numbers the hops; then within the account.
bool Tracer::Spread(const Message& message, Source source, std::optional<std::string_view> queues,
                    Pending& pending) {
  bool is_taken = source.rules().follows_imports && FollowImports(message, source, pending);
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
  TraceParts parts = DivideTrace(match, queues, traced, context_, pending.hops);
  pending.awaited += parts.size();
  auto own = parts.extract(context_.shard);
  is_taken |= !parts.empty();
  for (auto& [shard, part] : parts)
    context_.outbox.SendPlain(shard, TraceRecord{.part = part.release()});
  if (!own.empty()) is_taken |= Perform(std::move(own.mapped()));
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
  const OwnedMessage event(
      {.account = traced.account, .subject = pending.destination}, {},
      TraceEvent(server, traced, pending.message_bytes, pending.hops, pending.steps));
  context_.delivery->Respond(event.view(), /*trusted=*/true);
}

}  // namespace martlet::session
