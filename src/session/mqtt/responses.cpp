#include "session/mqtt/responses.h"

#include <charconv>
#include <utility>

#include "mqtt/stream_api.h"
#include "mqtt/topic.h"
#include "session/client/client_session.h"
#include "session/mqtt/mqtt_account.h"
#include "session/mqtt/mqtt_limits.h"
#include "session/mqtt/mqtt_service.h"
#include "subject/reserved.h"

namespace martlet::session {
namespace {

// A stream that stores a request answers it, too.
bool IsStreamAck(std::string_view body) {
  return (body.starts_with(R"({"stream":")") || body.starts_with(R"({"error":{)")) &&
         body.find(R"("stream":")") != body.npos && body.find(R"("seq":)") != body.npos;
}

bool MayRespondTo(std::string_view subject, const Options& options) {
  return subject::IsValidLiteral(subject) && !mqtt::IsServerSubject(subject) &&
         !subject::IsReservedDestination(subject) &&
         mqtt_limits::FitsAsSubject(subject.size(), options);
}

}  // namespace

std::string Responses::InboxPrefix() const { return "_INBOX." + account_.service().origin() + "."; }

std::string Responses::Await(const mqtt::Marks& request, const ClientSession& requester) {
  ShardContext& context = account_.context();
  if (!MayRespondTo(request.response, *context.options)) return {};
  const uint64_t key = base::TableHash(request.response, context.random.Next());
  Add(key, {.subject = std::string(request.response),
            .correlation = std::optional<std::string>(request.correlation),
            .only_for = requester.HasPublishPermission(request.response) ? 0 : requester.id(),
            .until_ms = context.timers.now() + kWaitMs});
  return InboxPrefix() + base::Hexadecimal(key);
}

void Responses::Add(uint64_t key, Request&& request) {
  if (!inbox_.is_open()) {
    account_.bus().Open(inbox_, account_.id(), InboxPrefix() + "*",
                        [this](const BusMessage& message) { OnResponse(message); });
  }
  const size_t bytes = request.bytes();
  if (!requests_.emplace(key, std::move(request)).second) return;
  keys_.push_back(key);
  bytes_ += bytes;
  if (bytes_ > kBytesMax || !timer_.armed()) ForgetOld();
}

void Responses::ForgetOld() {
  base::TimerWheel& timers = account_.context().timers;
  for (; !keys_.empty(); keys_.pop_front()) {
    const auto oldest = requests_.find(keys_.front());
    if (bytes_ <= kBytesMax && oldest->second.until_ms > timers.now())
      return timers.Arm(timer_, oldest->second.until_ms - timers.now() + 1000);
    bytes_ -= oldest->second.bytes();
    requests_.erase(oldest);
  }
  requests_.rehash(0);
}

void Responses::OnResponse(const BusMessage& message) {
  const std::string_view last = message.subject.substr(message.subject.rfind('.') + 1);
  uint64_t key = 0;
  std::from_chars(last.data(), last.data() + last.size(), key, 16);
  const auto found = requests_.find(key);
  if (found == requests_.end() || mqtt::StatusOf(message.headers) != 0 || IsStreamAck(message.body))
    return;
  const Request& request = found->second;
  const std::string headers = mqtt::ResponseHeaders(message.headers, request.correlation);
  if (request.only_for == 0) {
    account_.bus().Send(account_.id(), request.subject, {}, headers, message.body);
    return;
  }
  // Or a device could have a service publish where it may not.
  ShardContext& context = account_.context();
  const Message response =
      account_.bus().Compose(account_.id(), request.subject, headers, message.body);
  const delivery::Source source = {nullptr, 0, context.shard, UINT64_MAX, Origin::kResponse};
  for (const subject::Filter* filter : context.cache.Match(account_.id(), request.subject).plain) {
    for (subject::Subscriber* subscriber : filter->local(context.shard)) {
      Subscription& subscription = AsSubscription(subscriber);
      if (subscription.client().id() == request.only_for)
        context.delivery->local().DeliverTo(subscription, response, source);
    }
  }
}

void Responses::Export(handover::Writer& out) const {
  const handover::Writer::Group all(out);
  for (const uint64_t key : keys_) {
    const Request& request = requests_.find(key)->second;
    const handover::Writer::Group one(out);
    out.Number(key);
    out.Text(request.subject);
    out.Number(request.only_for);
    if (request.correlation) out.Text(*request.correlation);
  }
}

void Responses::Import(handover::Reader& in) {
  ShardContext& context = account_.context();
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader one = all.Group();
    const uint64_t key = one.Number();
    Request request = {.subject = std::string(one.Text()),
                       .correlation = std::nullopt,
                       .only_for = one.Number(),
                       .until_ms = context.timers.now() + kWaitMs};
    if (one.more()) request.correlation = one.Text();
    if (MayRespondTo(request.subject, *context.options)) Add(key, std::move(request));
  }
}

}  // namespace martlet::session
