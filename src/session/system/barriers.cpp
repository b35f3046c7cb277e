#include "session/system/barriers.h"

#include <algorithm>
#include <charconv>
#include <utility>
#include <vector>

#include "delivery/delivery.h"
#include "json/writer.h"
#include "proto/route_info.h"
#include "session/client/client_session.h"
#include "session/gateway/gateway_context.h"
#include "session/gateway/gateway_session.h"
#include "session/leaf/leaf_link.h"
#include "session/route/route_session.h"
#include "session/shard_context.h"

namespace martlet::session {

void Barriers::Begin(const Message& message, const ClientSession& client) {
  if (message.reply.empty()) return;
  Request request = {.account = message.account,
                     .reply = std::string(message.reply),
                     .trusted = client.HasPublishPermission(message.reply),
                     .shards_missing = 0,
                     .routes = 0};
  Begin(std::move(request), {.account = message.account});
}

void Barriers::AwaitClusters(subject::AccountId account, std::function<void()> done) {
  Begin({.done = std::move(done)}, {.asks_gateways = true, .account = account});
}

void Barriers::AwaitMembers(subject::AccountId account, std::function<void()> done) {
  Begin({.done = std::move(done)}, {.account = account});
}

void Barriers::OnRouteMessage(RouteSession& route, std::string_view subject,
                              std::string_view number) {
  uint64_t id = 0;
  if (std::from_chars(number.begin(), number.end(), id).ec != std::errc()) return;
  if (subject == proto::kBarrierAsk && context_.gateway != nullptr) {
    route.SendBarrierStep(proto::kBarrierBegun, id);
    const auto report = [this, id, key = route.key()] {
      if (const auto found = context_.routes.find(key); found != context_.routes.end())
        AsRoute(*found->second).SendBarrierStep(proto::kBarrierDone, id);
    };
    return Begin({.done = report}, {.asks_routes = false, .asks_gateways = true});
  }
  const auto part = parts_.find(id);
  if (part == parts_.end() || !part->second.asks_gateways) return;
  if (subject == proto::kBarrierBegun) ++part->second.missing;
  if (subject == proto::kBarrierDone) OnPong(id, false);
}

void Barriers::Begin(Request request, BarrierRecord record) {
  if (requests_.size() >= kWaitingMax) return Answer(request, false);
  delivery::Interconnect& interconnect = context_.outbox.interconnect();
  subject::ShardSet shards = 0;
  if (record.asks_routes)
    shards |= interconnect.interest_listeners().load(std::memory_order_relaxed);
  if (record.asks_gateways)
    shards |= context_.gateway->shared.listeners.load(std::memory_order_relaxed);
  shards &= ~interconnect.stream_shards();
  request.shards_missing = static_cast<uint32_t>(__builtin_popcountll(shards));
  if (request.shards_missing == 0) return Answer(request, true);
  record.origin = static_cast<uint8_t>(context_.shard);
  record.request = ++last_id_;
  AddDeadline(record.request, request.done ? kGatewayTimeoutMs : kPatienceMs);
  requests_.emplace(record.request, std::move(request));
  for (subject::ShardSet left = shards; left != 0; left &= left - 1) {
    const auto shard = static_cast<unsigned>(__builtin_ctzll(left));
    shard == context_.shard ? OnRecord(record) : context_.outbox.SendPlain(shard, record);
  }
}

void Barriers::AddDeadline(uint64_t id, uint64_t delay_ms) {
  const uint64_t at_ms = context_.timers.now() + delay_ms;
  deadlines_.insert(std::ranges::upper_bound(deadlines_, at_ms, {}, &Deadline::at_ms), {id, at_ms});
  if (deadlines_.front().request == id) timer_.Disarm();
  ArmTimer();
}

void Barriers::OnRecord(const BarrierDoneRecord& record) {
  PartDone(context_.shard, record.request, record.routes);
}

void Barriers::OnRecord(const BarrierRecord& record) {
  const uint64_t id = ++last_id_;
  Part part = {record.origin, record.request, 0, 0, record.asks_gateways};
  for (const auto& [key, route] : context_.routes) {
    if (!record.asks_routes || !route->accounts().has(record.account) || route->closing()) continue;
    if (record.asks_gateways) AsRoute(*route).SendBarrierStep(proto::kBarrierAsk, id);
    AsRoute(*route).AskPong(id);
    ++part.missing;
  }
  for (const auto& [key, link] : context_.inbound_gateways) {
    if (!record.asks_gateways || link->closing()) continue;
    AsGateway(*link).AskPong(id);
    ++part.missing;
  }
  if (part.missing == 0) return PartDone(record.origin, record.request, 0);
  parts_.emplace(id, part);
  if (record.asks_gateways) AddDeadline(id, kGatewayTimeoutMs);
}

void Barriers::OnRecord(const delivery::RouteFenceRecord& record) {
  if (record.step == delivery::RouteFenceRecord::Step::kAskGateway) return FenceGateway(record);
  const auto await = [&](uint64_t connection) {
    delivery::RouteFenceRecord& asked = fences_[++last_id_] = record;
    asked.route = connection;
    AnswerFence(asked, delivery::RouteFenceRecord::Step::kAwaited);
    return last_id_;
  };
  for (const auto& [key, route] : context_.routes) {
    if (!route->closing()) AsRoute(*route).AskFlushedPong(await(AsRoute(*route).id()));
  }
  // A PING may close its link, which then leaves the list.
  for (ClientSession* const uplink : std::vector(context_.uplinks)) {
    if (!uplink->closing()) uplink->leaf()->AskPong(await(uplink->id()));
  }
  AnswerFence(record, delivery::RouteFenceRecord::Step::kPassed);
}

void Barriers::FenceGateway(const delivery::RouteFenceRecord& record) {
  const uint64_t id = ++last_id_;
  fences_[id] = record;
  const auto found = context_.gateways.find(static_cast<subject::RouteKey>(record.route));
  if (found == context_.gateways.end() || found->second->closing()) return OnPong(id, false);
  AsGateway(*found->second).AskPong(id);
}

void Barriers::AnswerFence(delivery::RouteFenceRecord asked,
                           delivery::RouteFenceRecord::Step step) {
  asked.step = step;
  const unsigned to = std::exchange(asked.shard, context_.shard);
  context_.outbox.SendPlain(to, asked);
}

void Barriers::OnPong(uint64_t id, bool came) {
  if (const auto fence = fences_.extract(id)) {
    using Step = delivery::RouteFenceRecord::Step;
    return AnswerFence(fence.mapped(), fence.mapped().step == Step::kAskGateway
                                           ? Step::kGatewayPassed
                                           : Step::kPassed);
  }
  const auto found = parts_.find(id);
  if (found == parts_.end()) return;
  Part& part = found->second;
  part.routes += came ? 1 : 0;
  if (--part.missing > 0) return;
  const Part done = part;
  parts_.erase(found);
  PartDone(done.origin, done.request, done.routes);
}

void Barriers::PartDone(unsigned origin, uint64_t request, uint32_t routes) {
  if (origin != context_.shard) {
    return context_.outbox.SendPlain(origin,
                                     BarrierDoneRecord{RecordKind::kBarrierDone, routes, request});
  }
  const auto found = requests_.find(request);
  if (found == requests_.end()) return;  // its time was up
  found->second.routes += routes;
  if (--found->second.shards_missing > 0) return;
  const Request done = std::move(found->second);
  requests_.erase(found);
  Answer(done, true);
}

void Barriers::Answer(const Request& request, bool complete) {
  if (request.done) return request.done();
  std::string body;
  json::Writer writer(body);
  writer.BeginObject();
  writer.Member("server", std::string_view(context_.settings->info.server_name));
  writer.Member("complete", complete);
  writer.Member("routes", request.routes);
  writer.EndObject();
  const size_t bytes = body.size();
  const std::string size = std::to_string(bytes);
  body += "\r\n";
  const Message answer = {.account = request.account,
                          .subject = request.reply,
                          .size_text = size,
                          .payload = std::string_view(body).substr(0, bytes)};
  context_.delivery->Respond(answer, request.trusted);
}

void Barriers::ArmTimer() {
  if (timer_.armed() || deadlines_.empty()) return;
  const uint64_t now = context_.timers.now();
  const uint64_t due = deadlines_.front().at_ms;
  context_.timers.Arm(timer_, due > now ? due - now : 1);
}

void Barriers::OnTimer() {
  const uint64_t now = context_.timers.now();
  while (!deadlines_.empty() && deadlines_.front().at_ms <= now) {
    const auto found = requests_.find(deadlines_.front().request);
    parts_.erase(deadlines_.front().request);
    deadlines_.pop_front();
    if (found == requests_.end()) continue;
    const Request late = std::move(found->second);
    requests_.erase(found);
    Answer(late, false);
  }
  ArmTimer();
}

void Barriers::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(last_id_);
  {
    const handover::Writer::Group requests(out);
    const uint64_t now = context_.timers.now();
    for (const Deadline& deadline : deadlines_) {
      const auto found = requests_.find(deadline.request);
      if (found == requests_.end() || found->second.done) continue;
      const Request& request = found->second;
      const handover::Writer::Group one(out);
      out.Number(deadline.request);
      out.Number(deadline.at_ms - std::min(deadline.at_ms, now));
      out.Number(request.account);
      out.Text(request.reply);
      out.Flag(request.trusted);
      out.Number(request.shards_missing);
      out.Number(request.routes);
    }
  }
  const handover::Writer::Group parts(out);
  for (const auto& [id, part] : parts_) {
    if (part.asks_gateways) continue;
    const handover::Writer::Group one(out);
    out.Number(id);
    out.Number(part.origin);
    out.Number(part.request);
    out.Number(part.missing);
    out.Number(part.routes);
  }
}

void Barriers::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  last_id_ = fields.Number(INT64_MAX);
  for (handover::Reader requests = fields.Group(); requests.more();) {
    handover::Reader one = requests.Group();
    const uint64_t id = one.Number(last_id_);
    deadlines_.push_back({id, context_.timers.now() + std::min(one.Number(), kPatienceMs)});
    Request request = {.account = context_.accounts.Read(one),
                       .reply = std::string(one.Text()),
                       .trusted = one.Flag(),
                       .shards_missing = one.As<uint32_t>(),
                       .routes = one.As<uint32_t>()};
    if (request.reply.empty()) return one.Fail("a barrier has no reply subject");
    requests_.emplace(id, std::move(request));
  }
  const unsigned last_shard = context_.outbox.interconnect().shards() - 1;
  for (handover::Reader parts = fields.Group(); parts.more();) {
    handover::Reader one = parts.Group();
    const uint64_t id = one.Number(last_id_);
    parts_.emplace(id, Part{.origin = static_cast<unsigned>(one.Number(last_shard)),
                            .request = one.Number(),
                            .missing = one.As<uint32_t>(),
                            .routes = one.As<uint32_t>()});
  }
  ArmTimer();
}

}  // namespace martlet::session
