#include "jetstream/sources/origin_messages.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "auth/nkey.h"
#include "base/go_text.h"
#include "jetstream/fields.h"
#include "jetstream/headers.h"
#include "jetstream/rfc3339.h"
#include "subject/subject.h"

namespace martlet::jetstream {
namespace {

// Leaves room for all that a stream adds to a sequence.
constexpr uint64_t kOriginNumberMax = uint64_t{1} << 62U;

// The first tokens of a subject, and how many it has.
struct LeadingTokens {
  explicit LeadingTokens(std::string_view subject) {
    subject::ForEachToken(subject, [&](std::string_view token) {
      if (count < at.size()) at[count] = token;
      ++count;
      return true;
    });
  }

  std::array<std::string_view, 11> at;
  size_t count = 0;
};

bool ReadOriginNumber(std::string_view text, uint64_t& number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() && number < kOriginNumberMax;
}

}  // namespace

std::string StreamIdentity(int64_t created_ns) { return auth::ShortHash(base::GoTime(created_ns)); }

OriginRequest MakeConsumerRequest(const StreamSource& source, const Resumption& from,
                                  ConsumerConfig config) {
  config.ack_policy = AckPolicy::kNone;
  config.ack_wait_ns = kSecondNs * 3600 * 22;
  config.max_deliver = 1;
  config.heartbeat_ns = kSecondNs;
  config.flow_control = config.direct = true;
  config.deliver_policy = DeliverPolicy::kAll;
  config.start_sequence = from.next != 0 ? from.next : source.start_sequence;
  if (config.start_sequence != 0) {
    config.deliver_policy = DeliverPolicy::kByStartSequence;
  } else if (ParseTime(source.start_time)) {
    config.deliver_policy = DeliverPolicy::kByStartTime;
    config.start_time = source.start_time;
  }
  config.filter = source.transforms.size() == 1 ? source.transforms[0].source : source.filter;
  for (const SubjectMapping& mapping : source.transforms) {
    if (source.transforms.size() > 1) config.filters.push_back(mapping.source);
  }

  OriginRequest request;
  request.subject = (source.external ? source.external->api_prefix : "$JS.API") +
                    ".CONSUMER.CREATE." + source.name;
  // An exporter may allow only some filters.
  if (!config.filter.empty()) request.subject += "." + config.name + "." + config.filter;
  if (config.sourcing) AddHeader(request.headers, "Nats-Required-Api-Level", "4");
  if (!from.identity.empty()) AddHeader(request.headers, kIdentityHeader, from.identity);
  json::Writer json(request.body);
  json.BeginObject();
  json.Member("stream_name", std::string_view(source.name));
  json.Key("config");
  WriteFields(config, json);
  json.EndObject();
  return request;
}

OriginRequest MakeResetRequest(const std::string& api, const std::string& stream,
                               const std::string& consumer) {
  OriginRequest request;
  request.subject = api + ".CONSUMER.RESET." + stream + "." + consumer;
  AddHeader(request.headers, kIdentityHeader, "?");  // any value asks for it
  return request;
}

std::optional<OriginAnswer> ReadConsumerAnswer(std::string_view body) {
  OriginAnswer answer;
  bool is_sound = true;
  const auto small = [](const json::Value& value) {
    return static_cast<int>(std::clamp<int64_t>(value.AsInt().value_or(0), 0, UINT16_MAX));
  };
  const auto read = json::ReadObject(body, [&](std::string_view outer, const json::Value& member) {
    if (outer == "name") answer.consumer = member.text;
    if (outer == "num_pending" && !ReadOriginNumber(member.text, answer.pending)) is_sound = false;
    if (member.kind != json::Kind::kObject) return;
    (void)json::ReadObject(member.text, [&](std::string_view name, const json::Value& value) {
      if (outer == "error") {
        if (name == "code") answer.error.code = small(value);
        if (name == "err_code") answer.error.number = small(value);
        if (name == "description") answer.error.text = value.text.substr(0, kDescriptionBytesMax);
      } else if (outer == "config") {
        if (name == "deliver_subject") answer.deliver_subject = value.text;
        if (name == "direct") answer.is_direct = value.boolean;
        if (name == "sourcing") answer.is_sourcing = value.boolean;
        if (name == "ack_policy") answer.acks_by_flow = value.text == "flow_control";
        if (name == "idle_heartbeat") {
          answer.heartbeat_ms = static_cast<uint64_t>(
              std::clamp<int64_t>(value.AsInt().value_or(0) / kMillisecondNs, 1000, 60'000));
        }
      } else if (outer == "delivered" && name == "stream_seq") {
        if (!ReadOriginNumber(value.text, answer.passed)) is_sound = false;
      }
    });
  });
  if (!read.ok() || !is_sound) return std::nullopt;
  const bool is_pull = answer.deliver_subject.empty();
  if (!answer.error &&
      (!IsAssetName(answer.consumer) || (!is_pull && !IsPublishSubject(answer.deliver_subject))))
    return std::nullopt;
  return answer;
}

std::optional<DeliveryFacts> ReadDeliveryFacts(std::string_view reply) {
  if (!reply.starts_with("$JS.ACK.")) return std::nullopt;
  const LeadingTokens tokens(reply);
  if (tokens.count != 9 && tokens.count < 11) return std::nullopt;
  const size_t name = tokens.count == 9 ? 3 : 5;
  DeliveryFacts facts = {.consumer = tokens.at[name]};
  uint64_t time_ns = 0;
  if (!ReadOriginNumber(tokens.at[name + 2], facts.sequence) || facts.sequence == 0 ||
      !ReadOriginNumber(tokens.at[name + 3], facts.delivery) ||
      !ReadOriginNumber(tokens.at[name + 4], time_ns) ||
      !ReadOriginNumber(tokens.at[name + 5], facts.pending)) {
    return std::nullopt;
  }
  facts.time_ns = static_cast<int64_t>(time_ns);
  return facts;
}

bool IsFlowSubjectOf(std::string_view subject, std::string_view stream, std::string_view consumer) {
  if (!subject.starts_with("$JS.FC.") || !IsPublishSubject(subject)) return false;
  const LeadingTokens tokens(subject);
  return (tokens.count == 5 || tokens.count == 7) && tokens.at[tokens.count - 3] == stream &&
         tokens.at[tokens.count - 2] == consumer;
}

}  // namespace martlet::jetstream
