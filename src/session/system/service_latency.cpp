#include "session/system/service_latency.h"

#include <algorithm>
#include <utility>

#include "auth/nkey.h"
#include "base/clock.h"
#include "base/go_text.h"
#include "json/reader.h"
#include "json/writer.h"
#include "session/client/client_session.h"
#include "session/system/latency_sampling.h"
#include "session/system/system_events.h"
#include "subject/reserved.h"
#include "subject/subject.h"

namespace martlet::session {
namespace {

constexpr std::string_view kPartSubject = "$SYS.LATENCY.M2.";
constexpr uint64_t kLatencyCheckMs = 100;
constexpr uint64_t kPartWaitNs = 500'000'000;  // JetStream and the server send no part
constexpr uint64_t kResponseWaitNs = 120'000'000'000;
constexpr size_t kSampledBytesMax = 4096;
constexpr int kServiceTimeout = 504;

std::string_view StatusText(int status) {
  switch (status) {
    case 400:
      return "Bad Request";
    case 408:
      return "Request Timeout";
    case 503:
      return "Service Unavailable";
    case kServiceTimeout:
      return "Service Timeout";
    default:
      return {};
  }
}

void OptionalJson(std::string_view name, std::string_view value, json::Writer& json) {
  if (value.empty()) return;
  json.Key(name);
  json.Json(value);
}

// Another server's durations are added to others.
int64_t DurationOf(const json::Value& value) {
  return std::clamp<int64_t>(value.AsInt().value_or(0), 0, INT64_MAX / 4);
}

std::string ImportLatencySubject(handover::Reader& in) {
  const std::string_view text = in.Text();
  if (!subject::IsValidLiteral(text) || !handover::IsWord(text))
    in.Fail("a latency measurement has an invalid subject");
  return std::string(text);
}

}  // namespace

ServiceLatency::ServiceLatency(ShardContext& context)
    : Service(context), name_(auth::NewNuid().substr(0, 8)), suffix_("." + name_ + ".T") {}

// Early, because the interest and a request take different routes.
void ServiceLatency::Prepare(const accounts::Routing& routing) {
  const std::string& system = context_.settings->options.system_account;
  const auto tracks = [](const accounts::LinkPointer& link) {
    return !link->terms().latency_subject.empty();
  };
  if (is_subscribed_ || system.empty() || std::ranges::none_of(routing.services, tracks)) return;
  is_subscribed_ = true;
  SubscribeToParts();
}

void ServiceLatency::SubscribeToParts() {
  Subscribe(context_.accounts.NumberOf(context_.options->system_account),
            std::string(kPartSubject) + name_);
}

void ServiceLatency::Close() {
  UnsubscribeAll();
  timer_.Disarm();
}

std::string_view ServiceLatency::Sample(const accounts::Link& link, const Message& request) {
  if (link.terms().many_responses || requests_.size() >= kTrackedMax) return {};
  const bool is_drawn = context_.random.Below(100) < link.terms().latency_sampling;
  if (!is_drawn && SampledHeaders(request.payload_line(0).substr(0, request.header_bytes)).empty())
    return {};
  return suffix_;
}

void ServiceLatency::Begin(const accounts::Link& link, const Message& request,
                           const delivery::Recipient* client) {
  context_.operation_steps += ShardContext::kLogSteps;
  Request tracked = {.exporter = link.exporter(), .subject = link.terms().latency_subject};
  if (client != nullptr) {
    const auto& session = static_cast<const ClientSession&>(*client);
    tracked.requestor = DescribeClient(session, link.import().share);
    tracked.requestor_rtt = static_cast<int64_t>(session.round_trip_ns());
  }
  if (link.terms().latency_sampling < 100) {
    tracked.headers = SampledHeaders(request.payload_line(0).substr(0, request.header_bytes));
    if (tracked.headers.size() > kSampledBytesMax) tracked.headers.clear();
  }
  tracked.start_ns = context_.now_ns;
  tracked.deadline_ns = context_.now_ns + static_cast<uint64_t>(link.terms().threshold.count());
  // A result that is itself published to a measured service must not cause another one.
  if (request.reply.empty() && client == nullptr) return;
  if (request.reply.empty()) return Report(tracked, static_cast<int>(Outcome::kNoReply));
  requests_.emplace(request.reply, std::move(tracked));
  if (!timer_.armed()) context_.timers.Arm(timer_, kLatencyCheckMs);
}

void ServiceLatency::End(std::string_view reply, Outcome outcome) {
  const auto found = requests_.find(reply);
  if (found == requests_.end()) return;
  Request& request = found->second;
  if (outcome == Outcome::kAnswered) {
    request.answered_ns = context_.now_ns;
    request.deadline_ns = context_.now_ns + kPartWaitNs;
    if (request.service < 0) return;
  }
  Report(request, static_cast<int>(outcome));
  requests_.erase(found);
}

void ServiceLatency::OnRequest(std::string_view reply) {
  // Ids are random, so this forgets any one.
  if (delivered_.size() >= kTrackedMax) delivered_.erase(delivered_.begin());
  delivered_.emplace(reply, context_.now_ns);
  if (!timer_.armed()) context_.timers.Arm(timer_, kLatencyCheckMs);
}

void ServiceLatency::OnResponse(const Message& response, const delivery::Recipient& responder) {
  const auto found = delivered_.find(response.subject);
  if (found == delivered_.end()) return;
  const auto took = static_cast<int64_t>(context_.now_ns - found->second);
  delivered_.erase(found);
  const auto system = context_.accounts.Find(context_.settings->options.system_account);
  if (!system) return;
  context_.operation_steps += ShardContext::kLogSteps;
  const auto& session = static_cast<const ClientSession&>(responder);
  const auto rtt = static_cast<int64_t>(session.round_trip_ns());
  const int64_t service = std::max<int64_t>(took - rtt, 0);
  std::string_view name = response.subject.substr(0, response.subject.size() - 2);
  name.remove_prefix(name.rfind('.') + 1);
  Event& event =
      events_.emplace_back(Event{*system, std::string(kPartSubject) + std::string(name), {}});
  json::Writer json(event.body);
  json.BeginObject();
  json.Member("account", std::string_view(context_.accounts[response.account].name));
  json.Member("req_id", response.subject);
  json.Key("m2");
  json.BeginObject();
  json.Member("status", 200);
  OptionalJson("responder", DescribeClient(session, true), json);
  json.Member("start", base::GoTime(base::UnixNanoseconds() - took));
  json.Member("service", service);
  json.Member("total", service + rtt);
  json.EndObject();
  json.EndObject();
  WantWork();
}

void ServiceLatency::OnMessage(const Subscription&, const Message& message, const Source&) {
  for (uint32_t i = 0; i < message.count; ++i) {
    std::string reply;
    std::string part;
    const auto read = json::ReadObject(message.payload_line(i).substr(message.header_bytes),
                                       [&](std::string_view name, const json::Value& value) {
                                         if (name == "req_id")
                                           reply = subject::WithoutGatewayPrefix(value.text);
                                         if (name == "m2") part = value.text;
                                       });
    const auto found = requests_.find(reply);
    if (!read.ok() || found == requests_.end()) continue;
    Request& request = found->second;
    request.service = 0;
    (void)json::ReadObject(part, [&](std::string_view name, const json::Value& value) {
      if (name == "service") request.service = DurationOf(value);
      if (name == "responder" && value.kind == json::Kind::kObject) request.responder = value.text;
    });
    (void)json::ReadObject(request.responder, [&](std::string_view name, const json::Value& value) {
      if (name == "rtt") request.responder_rtt = DurationOf(value);
    });
    if (request.answered_ns == 0) continue;
    Report(request, static_cast<int>(Outcome::kAnswered));
    requests_.erase(found);
  }
}

void ServiceLatency::Report(const Request& request, int status) {
  const int64_t now = base::UnixNanoseconds();
  const int64_t took =
      status == 200 ? static_cast<int64_t>(request.answered_ns - request.start_ns) : 0;
  const int64_t service = request.service < 0 ? took : std::min(request.service, took);
  Event& event = events_.emplace_back(Event{request.exporter, request.subject, {}});
  json::Writer json(event.body);
  json.BeginObject();
  json.Member("type", "io.nats.server.metric.v1.service_latency");
  json.Member("id", std::string_view(auth::NewNuid()));
  json.Member("timestamp", base::GoTime(now));
  json.Member("status", status);
  json.OptionalMember("description", StatusText(status));
  OptionalJson("requestor", request.requestor, json);
  OptionalJson("responder", request.responder, json);
  OptionalJson("header", request.headers, json);
  json.Member("start", base::GoTime(now - static_cast<int64_t>(context_.now_ns - request.start_ns) -
                                    request.requestor_rtt));
  json.Member("service", service);
  json.Member("system", std::max<int64_t>(took - service - request.responder_rtt, 0));
  json.Member("total", status == 200 ? took + request.requestor_rtt : 0);
  json.EndObject();
  WantWork();
}

void ServiceLatency::OnTimer() {
  std::erase_if(requests_, [&](const auto& one) {
    if (one.second.deadline_ns > context_.now_ns) return false;
    Report(one.second,
           one.second.answered_ns != 0 ? static_cast<int>(Outcome::kAnswered) : kServiceTimeout);
    return true;
  });
  std::erase_if(delivered_,
                [&](const auto& one) { return one.second + kResponseWaitNs < context_.now_ns; });
  if (!requests_.empty() || !delivered_.empty()) context_.timers.Arm(timer_, kLatencyCheckMs);
}

// A part for this shard itself makes another event.
void ServiceLatency::Work() {
  context_.delivery->set_own_origin(Origin::kServer);
  for (int round = 0; round < 2; ++round) {
    for (const Event& event : std::exchange(events_, {}))
      Publish(event.account, event.subject, {}, {}, event.body);
  }
}

void ServiceLatency::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Text(name_);
  {
    const handover::Writer::Group all(out);
    for (const auto& [reply, request] : requests_) {
      const handover::Writer::Group one(out);
      out.Number(request.exporter);
      for (const std::string* text :
           {&reply, &request.subject, &request.requestor, &request.headers, &request.responder})
        out.Text(*text);
      for (const int64_t duration : {request.requestor_rtt, request.responder_rtt, request.service})
        out.Signed(duration);
      for (const uint64_t time : {request.start_ns, request.answered_ns, request.deadline_ns})
        out.Number(time);
    }
  }
  {
    const handover::Writer::Group all(out);
    for (const auto& [reply, time] : delivered_) {
      const handover::Writer::Group one(out);
      out.Text(reply);
      out.Number(time);
    }
  }
  const handover::Writer::Group all(out);
  for (const Event& event : events_) {
    const handover::Writer::Group one(out);
    out.Number(event.account);
    out.Text(event.subject);
    out.Text(event.body);
  }
}

void ServiceLatency::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  // Responders find this shard by the name in the reply subjects that they hold.
  std::string name = ImportLatencySubject(fields);
  if (!fields.ok()) return;
  name_ = std::move(name);
  suffix_ = "." + name_ + ".T";
  UnsubscribeAll();
  if (is_subscribed_) SubscribeToParts();
  for (handover::Reader all = fields.Group(); all.more();)
    all.Group().Isolate([&](handover::Reader& one) { ImportRequest(one); });
  for (handover::Reader all = fields.Group(); all.more();) {
    handover::Reader one = all.Group();
    const std::string_view reply = one.Text();
    delivered_.emplace(reply, std::min(one.Number(), context_.now_ns));
  }
  for (handover::Reader all = fields.Group(); all.more();) {
    handover::Reader one = all.Group();
    Event event = {context_.accounts.Read(one), ImportLatencySubject(one), std::string(one.Text())};
    if (one.ok()) events_.push_back(std::move(event));
  }
  if (!events_.empty()) WantWork();
  if (!requests_.empty() || !delivered_.empty()) context_.timers.Arm(timer_, kLatencyCheckMs);
}

void ServiceLatency::ImportRequest(handover::Reader& in) {
  Request request;
  request.exporter = context_.accounts.Read(in);
  const std::string_view reply = in.Text();
  request.subject = ImportLatencySubject(in);
  for (std::string* text : {&request.requestor, &request.headers, &request.responder})
    *text = in.Text();
  for (int64_t* duration : {&request.requestor_rtt, &request.responder_rtt, &request.service})
    *duration = std::clamp<int64_t>(in.Signed(), -1, INT64_MAX / 4);
  for (uint64_t* time : {&request.start_ns, &request.answered_ns})
    *time = std::min(in.Number(), context_.now_ns);
  request.deadline_ns = in.Number();
  if (in.ok()) requests_.emplace(reply, std::move(request));
}

}  // namespace martlet::session
