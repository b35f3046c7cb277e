#include "mqtt/stream_api.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <absl/strings/escaping.h>

#include "json/reader.h"
#include "json/writer.h"
#include "mqtt/headers.h"

namespace martlet::mqtt {
namespace {

template <class Members>
std::string JsonObject(Members members) {
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  members(json);
  json.EndObject();
  return text;
}

void VisitMembers(std::string_view object, json::MemberVisitor visit) {
  json::ReadObject(object, visit).IgnoreError();
}

uint64_t Count(const json::Value& value) {
  return static_cast<uint64_t>(std::max<int64_t>(value.AsInt().value_or(0), 0));
}

// Retained messages and sessions are read in batches.
bool NeedsDirectGet(std::string_view stream) {
  return stream == kSessionStream || stream == kRetainedStream;
}
bool NeedsTtl(std::string_view stream) {
  return stream == kMessageStream || stream == kRetainedStream;
}
void WriteOwnSettings(std::string_view stream, json::Writer& json) {
  json.OptionalMember("allow_direct", NeedsDirectGet(stream));
  json.OptionalMember("allow_msg_ttl", NeedsTtl(stream));
}

void ReadError(std::string_view object, ApiReply& reply) {
  // Temporarily unavailable; stream and consumer offline; a message id still in flight; the same
  // with a reason.
  constexpr std::array<int64_t, 6> kTemporary = {10008, 10118, 10119, 10158, 10194, 10195};
  constexpr int64_t kTooManyRequests = 429;
  reply.error = ApiError::kUnreadable;
  VisitMembers(object, [&](std::string_view name, const json::Value& value) {
    const int64_t number = value.AsInt().value_or(0);
    if (name == "description") reply.description = value.text;
    if (name == "code") reply.is_temporary |= number == kTooManyRequests;
    if (name != "err_code" || number <= 0) return;
    reply.error = static_cast<ApiError>(number);
    reply.is_temporary |= std::ranges::find(kTemporary, number) != kTemporary.end();
  });
}

}  // namespace

std::optional<uint64_t> ParseCount(std::string_view text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

void AppendToken(uint64_t number, std::string& subject) {
  std::array<char, 21> token = {'.'};
  subject.append(token.data(), std::to_chars(token.data() + 1, token.end(), number).ptr);
}

std::string HeldSubjectPrefix(std::string_view client_id, std::string_view hash) {
  constexpr size_t kIdBytesMax = 256;
  const bool is_token =
      client_id.size() <= kIdBytesMax && client_id.find_first_of(" .*>") == std::string_view::npos;
  std::string prefix(kHeldPrefix);
  // With one more token, which no id of the other kind leads to.
  return is_token ? prefix.append(client_id).append(".") : prefix.append(hash).append(".id.");
}

std::string StreamConfig(std::string_view stream, std::string_view domain_token, int replicas) {
  const bool is_interest = stream == kMessageStream || stream == kReleaseStream;
  std::string subjects(stream == kSessionStream    ? kSessionPrefix
                       : stream == kMessageStream  ? kMessagePrefix
                       : stream == kRetainedStream ? kRetainedPrefix
                       : stream == kHeldStream     ? kHeldPrefix
                                                   : "$MQTT.out.");
  if (stream == kSessionStream) subjects += domain_token;
  return JsonObject([&](json::Writer& json) {
    json.Member("name", stream);
    json.OptionalList("subjects", std::array{subjects + ">"});
    json.Member("storage", "file");
    json.Member("retention", is_interest ? "interest" : "limits");
    json.Member("num_replicas", replicas);
    if (!is_interest) json.Member("max_msgs_per_subject", 1);
    if (stream == kHeldStream) {
      json.Member("discard", "new");
      json.Member("discard_new_per_subject", true);
    }
    WriteOwnSettings(stream, json);
  });
}

std::string CompletedStreamConfig(std::string_view stream, std::string_view config) {
  bool lacks_direct_get = NeedsDirectGet(stream);
  bool lacks_ttl = NeedsTtl(stream);
  std::string completed = JsonObject([&](json::Writer& json) {
    VisitMembers(config, [&](std::string_view name, const json::Value& value) {
      if (name == "allow_direct" && NeedsDirectGet(stream)) {
        lacks_direct_get = !value.boolean;
      } else if (name == "allow_msg_ttl" && NeedsTtl(stream)) {
        lacks_ttl = !value.boolean;
      } else if (value.kind == json::Kind::kString) {
        json.Member(name, value.text);
      } else if (value.kind == json::Kind::kBool) {
        json.Member(name, value.boolean);
      } else if (value.kind != json::Kind::kNull) {
        json.Key(name);
        json.Json(value.text);
      }
    });
    WriteOwnSettings(stream, json);
  });
  return lacks_direct_get || lacks_ttl ? completed : std::string();
}

std::string ConsumerConfig(const ConsumerSettings& settings) {
  constexpr int64_t kMembersMax = 65535;
  return JsonObject([&](json::Writer& json) {
    json.Member("durable_name", settings.name);
    json.OptionalMember("deliver_subject", settings.deliver_subject);
    if (settings.deliver_subject.empty()) json.Member("max_waiting", kMembersMax);
    json.Member("deliver_policy", "new");
    json.Member("ack_policy", "explicit");
    json.Member("replay_policy", "instant");
    json.Member("ack_wait", settings.ack_wait_ns);
    json.Member("max_ack_pending", settings.max_ack_pending);
    if (settings.filters.size() == 1) {
      json.Member("filter_subject", settings.filters.front());
    } else {
      json.OptionalList("filter_subjects", settings.filters);
    }
    json.OptionalMember("inactive_threshold", settings.inactive_threshold_ns);
    json.OptionalMember("mem_storage", settings.memory_storage);
  });
}

std::string CreateConsumerBody(std::string_view stream, std::string_view config) {
  return JsonObject([&](json::Writer& json) {
    json.Member("stream_name", stream);
    json.Key("config");
    json.Json(config);
  });
}

std::string LastMessageBody(std::string_view subject) {
  return JsonObject([&](json::Writer& json) { json.Member("last_by_subj", subject); });
}

std::string DeleteMessageBody(uint64_t sequence) {
  return R"({"no_erase":true,"seq":)" + std::to_string(sequence) + "}";
}

std::string PurgeBody(std::string_view filter) {
  return JsonObject([&](json::Writer& json) { json.Member("filter", filter); });
}

std::string PurgeBeforeBody(std::string_view filter, uint64_t sequence) {
  return JsonObject([&](json::Writer& json) {
    json.Member("seq", sequence);
    json.Member("filter", filter);
  });
}

std::string NextMessageBody(std::string_view filter, uint64_t sequence) {
  return JsonObject([&](json::Writer& json) {
    json.Member("seq", sequence);
    json.Member("next_by_subj", filter);
  });
}

std::string NextMessagesBody(std::string_view filter, uint64_t sequence) {
  return JsonObject([&](json::Writer& json) {
    json.Member("seq", sequence);
    json.Member("next_by_subj", filter);
    json.Member("batch", 256);
    json.Member("max_bytes", 256 << 10);
  });
}

std::string LastMessagesBody(std::span<const std::string> filters, uint64_t sequence) {
  return JsonObject([&](json::Writer& json) {
    json.Member("seq", sequence);
    json.OptionalList("multi_last", filters);
    json.Member("batch", 1024);
    json.Member("max_bytes", 256 << 10);
  });
}

int StatusOf(std::string_view headers) {
  constexpr std::string_view kBeforeStatus = "NATS/1.0 ";
  if (!headers.starts_with(kBeforeStatus)) return 0;
  return static_cast<int>(ParseCount(headers.substr(kBeforeStatus.size(), 3)).value_or(0));
}

ApiReply ReadApiReply(std::string_view headers, std::string_view body) {
  ApiReply reply = {.headers = headers, .body = body, .status = StatusOf(headers)};
  if (reply.status == 204 || reply.status == 404) return reply;
  if (reply.status != 0) {
    reply.is_temporary = reply.status == 503 || reply.status == 429;
    reply.error = reply.is_temporary ? ApiError::kNoAnswer : ApiError::kUnreadable;
    reply.description = headers.substr(0, headers.find('\r'));
    return reply;
  }
  // The body of a direct get is a user's.
  if (body.empty() || !LastHeader(headers, "Nats-Sequence").empty()) return reply;
  const auto kind = json::ReadObject(body, [&](std::string_view name, const json::Value& value) {
    if (name == "error") ReadError(value.text, reply);
    if (name == "seq") reply.sequence = Count(value);
    if (name == "stream_id") reply.stream_id = Count(value);
    if (name == "domain") reply.domain = value.text;
  });
  if (!kind.ok() || *kind != json::Kind::kObject) {
    reply.error = ApiError::kUnreadable;
    reply.description = "the answer is no JSON object";
  }
  return reply;
}

DirectReply ReadDirectReply(std::string_view headers) {
  DirectReply reply;
  ForEachHeader(headers, [&](std::string_view name, std::string_view value) {
    if (name == "Nats-Subject") reply.subject = value;
    if (name == "Nats-Sequence") reply.sequence = ParseCount(value).value_or(0);
    if (name == "Nats-Num-Pending") reply.pending = ParseCount(value);
  });
  if (StatusOf(headers) != 0) reply.subject = {};
  return reply;
}

std::optional<StoredMessage> ReadStoredMessage(std::string_view body) {
  StoredMessage message;
  bool is_whole = true;
  VisitMembers(body, [&](std::string_view outer, const json::Value& object) {
    if (outer != "message") return;
    VisitMembers(object.text, [&](std::string_view name, const json::Value& value) {
      const absl::string_view text(value.text.data(), value.text.size());
      if (name == "seq") message.sequence = Count(value);
      if (name == "subject") message.subject = value.text;
      if (name == "hdrs") is_whole &= absl::Base64Unescape(text, &message.headers);
      if (name == "data") is_whole &= absl::Base64Unescape(text, &message.body);
    });
  });
  return is_whole && message.sequence != 0 ? std::optional(std::move(message)) : std::nullopt;
}

StreamInfo ReadStreamInfo(std::string_view body) {
  StreamInfo info;
  VisitMembers(body, [&](std::string_view name, const json::Value& value) {
    if (name == "config") info.config = value.text;
  });
  VisitMembers(info.config, [&](std::string_view name, const json::Value& value) {
    if (name == "num_replicas") info.replicas = value.AsInt().value_or(1);
    if (name == "allow_msg_ttl") info.allows_ttl = value.boolean;
    if (name != "subjects") return;
    json::ReadArray(value.text, [&](const json::Value& one) {
      if (info.subject.empty()) info.subject = one.text;
    }).IgnoreError();
  });
  return info;
}

StreamNames ReadStreamNames(std::string_view body) {
  StreamNames page;
  VisitMembers(body, [&](std::string_view name, const json::Value& value) {
    if (name == "total") page.total = Count(value);
    if (name != "streams") return;
    json::ReadArray(value.text, [&](const json::Value& one) {
      page.names.emplace_back(one.text);
    }).IgnoreError();
  });
  return page;
}

ConsumerInfo ReadConsumerInfo(std::string_view body) {
  constexpr uint64_t kLevelWithReset = 4;
  ConsumerInfo info;
  VisitMembers(body, [&](std::string_view outer, const json::Value& member) {
    if (outer == "num_ack_pending") info.unacknowledged = Count(member);
    if (outer == "num_pending") info.undelivered = Count(member);
    if (member.kind != json::Kind::kObject || outer == "cluster") return;
    VisitMembers(member.text, [&](std::string_view name, const json::Value& value) {
      if (outer == "delivered" && name == "consumer_seq") info.delivered = Count(value);
      if (outer == "delivered" && name == "stream_seq") info.delivered_sequence = Count(value);
      if (outer == "ack_floor" && name == "stream_seq") info.ack_floor_sequence = Count(value);
      if (outer != "config" || name != "metadata") return;
      VisitMembers(value.text, [&](std::string_view key, const json::Value& level) {
        if (key == "_nats.level")
          info.can_reset = ParseCount(level.text).value_or(0) >= kLevelWithReset;
      });
    });
  });
  return info;
}

// $JS.ACK.[{domain}.{account}.]{stream}.{consumer}.{count}.{sequence}.{delivery}.{time}.{pending}
std::optional<DeliveryInfo> ReadDeliveryInfo(std::string_view reply) {
  constexpr std::string_view kAckPrefix = "$JS.ACK.";
  if (!reply.starts_with(kAckPrefix)) return std::nullopt;
  std::array<std::string_view, 9> tokens;
  size_t count = 0;
  for (size_t at = kAckPrefix.size(); at <= reply.size() && count < tokens.size();) {
    const size_t end = std::min(reply.find('.', at), reply.size());
    tokens[count++] = reply.substr(at, end - at);
    at = end + 1;
  }
  if (count != 7 && count != 9) return std::nullopt;
  const std::span<const std::string_view> last = std::span(tokens).subspan(count - 6);
  const DeliveryInfo info = {.prefix = {reply.data(), last[1].data()},
                             .consumer = last[0],
                             .count = ParseCount(last[1]).value_or(0),
                             .sequence = ParseCount(last[2]).value_or(0),
                             .delivery = ParseCount(last[3]).value_or(0),
                             .pending = ParseCount(last[5]).value_or(0)};
  return info.count == 0 || info.sequence == 0 ? std::nullopt : std::optional(info);
}

}  // namespace martlet::mqtt
