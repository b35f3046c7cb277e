#include "mqtt/session_record.h"

#include <algorithm>
#include <utility>

#include <absl/strings/escaping.h>

#include "base/text.h"
#include "json/reader.h"
#include "json/writer.h"
#include "mqtt/stream_api.h"

namespace martlet::mqtt {
namespace {

// The name of the log is stored as an obsolete consumer. Release 0.2.0 keeps that when it only
// sweeps the record, and drops it when it serves the session, after which the log is out of date.
constexpr std::string_view kLogMarker = "$log_";
constexpr int64_t kRecordTimeMax = INT64_MAX / 4;

void WriteWill(const Will& will, json::Writer& json) {
  json.BeginObject();
  json.Member("subject", will.subject);
  json.OptionalMember("properties", base::Base64(will.properties));
  json.OptionalMember("payload", base::Base64(will.payload));
  json.OptionalMember("qos", will.qos);
  json.OptionalMember("retain", will.retain);
  json.OptionalMember("delay", will.delay_s);
  json.OptionalMember("user", will.user);
  json.OptionalMember("server", will.server);
  json.OptionalMember("id", will.id);
  json.OptionalMember("failures", will.failures);
  json.EndObject();
}

bool IsStored(const SessionRecord& record, const FilterOptions& filter) {
  return record.expiry_s != 0 || filter.qos > 0;
}

// A filter with QoS 0 that still has its consumer is subscribed like one with QoS 1. Release 0.2.0
// has to take it for that when it takes the subscription over.
bool IsLowered(const SessionRecord& record, std::string_view key, const FilterOptions& filter) {
  return filter.qos == 0 && record.consumers.contains(key);
}

void WriteConsumerStates(const SessionRecord& record, json::Writer& json) {
  bool has_begun = false;
  for (const auto& [key, consumer] : record.consumers) {
    if (consumer.history.empty() && !consumer.reserves_ids) continue;
    if (!std::exchange(has_begun, true)) {
      json.Key("consumers");
      json.BeginObject();
    }
    json.Key(key);
    json.BeginObject();
    json.Key("history");
    json.BeginArray();
    for (const QosHistory::Span& span : consumer.history.spans()) {
      json.Value(span.last);
      json.Value(span.qos);
    }
    json.EndArray();
    json.OptionalMember("reserves", consumer.reserves_ids);
    json.EndObject();
  }
  if (has_begun) json.EndObject();
  if (!record.sent || record.disconnected_ms == 0 || record.has_ended) return;
  json.Key("sent");
  json.BeginObject();
  for (const auto& [name, sequence] : *record.sent) json.OptionalMember(name, sequence);
  json.EndObject();
}

// `actual` marks a split session. The members before it are part of the stored format, and say that
// it is never due.
void WriteSplitLifetime(const SessionRecord& record, json::Writer& json) {
  json.Member("disconnected", kRecordTimeMax);
  json.Member("expiry", 0);
  json.OptionalList("obsolete", record.obsolete);
  json.Key("actual");
  json.BeginObject();
  json.Member("disconnected", record.disconnected_ms);
  json.Member("expiry", record.expiry_s);
  json.Member("obsolete", record.obsolete.size());
  json.OptionalMember("log", record.log);
  json.EndObject();
}

void WriteRepeated(const RepeatedPublishes& repeated, json::Writer& json) {
  json.OptionalMember("resumed", repeated.connection);
  if (repeated.entries.empty()) return;
  json.Key("repeated");
  json.BeginObject();
  for (const auto& [packet_id, connection] : repeated.entries)
    json.Member(std::to_string(packet_id), connection);
  json.EndObject();
}

void WriteOwnMembers(const SessionRecord& record, bool whole, json::Writer& json) {
  json.Key("martlet");
  json.BeginObject();
  json.OptionalMember("connection", record.connection);
  json.OptionalMember("connected", record.connected_ms);
  const bool lacks_filters = record.is_split && !whole;
  if (!lacks_filters) {
    json.OptionalMember("disconnected", record.disconnected_ms);
    json.Member("expiry", record.expiry_s);
  }
  json.Member("holds", record.may_hold_messages);
  json.OptionalMember("swept", record.is_swept);
  json.OptionalMember("ended", record.has_ended);
  if (lacks_filters) {
    WriteSplitLifetime(record, json);
  } else {
    std::vector<std::string> obsolete = record.obsolete;
    if (!record.log.empty()) obsolete.push_back(std::string(kLogMarker) + record.log);
    json.OptionalList("obsolete", obsolete);
    json.OptionalMember("split", record.is_split);
  }
  json.OptionalMember("entries", record.log_entries);
  WriteConsumerStates(record, json);
  WriteRepeated(record.repeated, json);
  json.OptionalList("left", record.left_shared);
  if (record.will) {
    json.Key("will");
    WriteWill(*record.will, json);
  }
  json.Key("options");
  json.BeginObject();
  for (const auto& [key, options] : record.filters) {
    const bool is_lowered = whole && IsLowered(record, key, options);
    if ((options == FilterOptions{.qos = options.qos} && !is_lowered) ||
        !(whole || IsStored(record, options)))
      continue;
    json.Key(key);
    json.BeginObject();
    json.OptionalMember("no_local", options.no_local);
    json.OptionalMember("retain_as_published", options.retain_as_published);
    json.OptionalMember("id", options.subscription_id);
    json.OptionalMember("lowered", is_lowered);
    json.EndObject();
  }
  json.EndObject();
  json.EndObject();
}

template <class Number>
Number Clamped(const json::Value& value, int64_t most) {
  return static_cast<Number>(std::clamp<int64_t>(value.AsInt().value_or(0), 0, most));
}

// The outermost ReadObject() has checked the syntax of nested values.
void ForEachMember(const json::Value& object, json::MemberVisitor visit) {
  if (object.kind == json::Kind::kObject) json::ReadObject(object.text, visit).IgnoreError();
}

// Names and subjects of a record end up in protocol lines.
bool IsOneWord(std::string_view text) {
  return !text.empty() &&
         std::ranges::none_of(text, [](char c) { return static_cast<uint8_t>(c) <= ' '; });
}
bool IsConsumerName(std::string_view name) {
  return IsOneWord(name) && name.size() <= 255 && name.find_first_of(".*>") == name.npos;
}

std::optional<StoredConsumer> ReadConsumer(const json::Value& config) {
  StoredConsumer consumer;
  ForEachMember(config, [&](std::string_view name, const json::Value& value) {
    if (name == "durable_name") consumer.name = value.text;
    if (name == "deliver_subject") consumer.deliver_subject = value.text;
  });
  const std::string_view subject = consumer.deliver_subject;
  const bool is_own = subject.starts_with("$MQTT.sub.") || subject.starts_with("$MQTT.deliver.");
  if (!IsConsumerName(consumer.name) || !is_own || !IsOneWord(subject) || subject.size() > 255 ||
      subject.find_first_of("*>") != subject.npos || subject.find("..") != subject.npos ||
      subject.ends_with('.')) {
    return std::nullopt;
  }
  consumer.config = config.text;
  return consumer;
}

std::optional<Will> ReadWill(const json::Value& object) {
  Will will;
  ForEachMember(object, [&](std::string_view name, const json::Value& value) {
    const absl::string_view text(value.text.data(), value.text.size());
    if (name == "subject") will.subject = value.text;
    if (name == "properties") absl::Base64Unescape(text, &will.properties);
    if (name == "payload") absl::Base64Unescape(text, &will.payload);
    if (name == "qos") will.qos = Clamped<uint8_t>(value, 2);
    if (name == "retain") will.retain = value.boolean;
    if (name == "delay") will.delay_s = Clamped<uint32_t>(value, kNever);
    if (name == "user") will.user = value.text;
    if (name == "server") will.server = value.text;
    if (name == "id" && IsOneWord(value.text)) will.id = value.text;
    if (name == "failures") will.failures = Clamped<uint32_t>(value, kWillFailuresMax);
  });
  return IsOneWord(will.subject) ? std::optional(std::move(will)) : std::nullopt;
}

void ReadFilterOptions(const json::Value& object, FilterOptions& options) {
  ForEachMember(object, [&](std::string_view name, const json::Value& value) {
    if (name == "no_local") options.no_local = value.boolean;
    if (name == "retain_as_published") options.retain_as_published = value.boolean;
    if (name == "id") options.subscription_id = Clamped<uint32_t>(value, kVarintMax);
    if (name == "lowered" && value.boolean) options.qos = 0;
  });
}

void ReadConsumerState(const json::Value& object, StoredConsumer& consumer) {
  ForEachMember(object, [&](std::string_view name, const json::Value& value) {
    if (name == "reserves") consumer.reserves_ids = value.boolean;
    if (name != "history") return;
    size_t index = 0;
    uint64_t last = 0;
    json::ReadArray(value.text, [&](const json::Value& number) {
      if (++index % 2 == 0) consumer.history.Add(Clamped<uint8_t>(number, kUnsubscribed), last);
      last = Clamped<uint64_t>(number, INT64_MAX);
    }).IgnoreError();
  });
}

// It follows the members that it corrects.
void ReadSplitLifetime(const json::Value& object, SessionRecord& record) {
  record.is_split = true;
  ForEachMember(object, [&](std::string_view name, const json::Value& value) {
    if (name == "disconnected") record.disconnected_ms = Clamped<int64_t>(value, kRecordTimeMax);
    if (name == "expiry") record.expiry_s = Clamped<uint32_t>(value, kNever);
    if (name == "log" && IsConsumerName(std::string(kLogMarker).append(value.text)))
      record.log = value.text;
    if (name != "obsolete") return;
    // Up to 0.4.0, the consumers that are in use follow the obsolete ones.
    record.obsolete.resize(Clamped<size_t>(value, std::ssize(record.obsolete)));
  });
}

void ReadRepeated(std::string_view name, const json::Value& value, RepeatedPublishes& repeated) {
  constexpr int64_t kConnectionMax = INT64_MAX - 1;
  if (name == "resumed")
    repeated.connection = std::max(repeated.connection, Clamped<uint64_t>(value, kConnectionMax));
  if (name != "repeated") return;
  ForEachMember(value, [&](std::string_view key, const json::Value& connection) {
    const uint64_t id = ParseCount(key).value_or(0);
    if (id != 0 && id <= UINT16_MAX)
      repeated.Add({static_cast<uint16_t>(id), Clamped<uint64_t>(connection, kConnectionMax)});
  });
}

void ReadOwnMember(std::string_view name, const json::Value& value, SessionRecord& record) {
  ReadRepeated(name, value, record.repeated);
  if (name == "connection") record.connection = value.text;
  if (name == "connected") record.connected_ms = Clamped<int64_t>(value, kRecordTimeMax);
  if (name == "disconnected") record.disconnected_ms = Clamped<int64_t>(value, kRecordTimeMax);
  if (name == "expiry") record.expiry_s = Clamped<uint32_t>(value, kNever);
  if (name == "holds") record.may_hold_messages = value.boolean;
  if (name == "swept") record.is_swept = value.boolean;
  if (name == "ended") record.has_ended = value.boolean;
  if (name == "will") record.will = ReadWill(value);
  if (name == "obsolete" && value.kind == json::Kind::kArray) {
    json::ReadArray(value.text, [&](const json::Value& one) {
      if (!IsConsumerName(one.text)) return;
      if (one.text.starts_with(kLogMarker)) {
        record.log = one.text.substr(kLogMarker.size());
      } else {
        record.obsolete.emplace_back(one.text);
      }
    }).IgnoreError();
  }
  if (name == "left" && value.kind == json::Kind::kArray) {
    json::ReadArray(value.text, [&](const json::Value& one) {
      record.LeaveShared(std::string(one.text));
    }).IgnoreError();
  }
  if (name == "entries") record.log_entries = Clamped<uint64_t>(value, INT32_MAX);
  if (name == "split") record.is_split = value.boolean;
  if (name == "actual") ReadSplitLifetime(value, record);
  if (name == "sent") {
    record.sent.emplace();
    ForEachMember(value, [&](std::string_view consumer, const json::Value& sequence) {
      record.sent->emplace(consumer, Clamped<uint64_t>(sequence, INT64_MAX));
    });
  }
  if (name == "consumers") {
    ForEachMember(value, [&](std::string_view key, const json::Value& state) {
      const auto consumer = record.consumers.find(key);
      if (consumer != record.consumers.end()) ReadConsumerState(state, consumer->second);
    });
  }
  if (name != "options") return;
  ForEachMember(value, [&](std::string_view key, const json::Value& options) {
    const auto filter = record.filters.find(key);
    if (filter != record.filters.end()) ReadFilterOptions(options, filter->second);
  });
}

}  // namespace

std::vector<std::string> SessionRecord::ConsumerNames() const {
  std::vector<std::string> names = obsolete;
  for (const auto& [key, consumer] : consumers) names.push_back(consumer.name);
  if (releases) names.push_back(releases->name);
  return names;
}

std::vector<std::string> SessionRecord::SharedFilters() const {
  std::vector<std::string> keys = left_shared;
  for (auto one = filters.lower_bound("$share.");
       one != filters.end() && one->first.starts_with("$share."); ++one) {
    if (one->second.qos > 0) keys.push_back(one->first);
  }
  return keys;
}

void SessionRecord::LeaveShared(const std::string& key) {
  // Sweepers have long read the earlier ones.
  constexpr size_t kLeftMax = 64;
  std::erase(left_shared, key);
  if (left_shared.size() >= kLeftMax) left_shared.erase(left_shared.begin());
  left_shared.push_back(key);
}

size_t SessionRecord::EstimatedBytes() const {
  size_t bytes = 1024 + 2 * client_id.size() + 48 * obsolete.size() + 28 * repeated.entries.size();
  if (will) bytes += 2 * (will->subject.size() + will->properties.size() + will->payload.size());
  for (const auto& [key, options] : filters)
    bytes += IsStored(*this, options) ? 2 * key.size() + 80 : 0;
  for (const auto& [key, consumer] : consumers) bytes += key.size() + consumer.config.size() + 16;
  return bytes;
}

std::string FilterKeyOf(std::string_view consumer_key) {
  if (!consumer_key.ends_with(kParentSuffix)) return std::string(consumer_key);
  consumer_key.remove_suffix(kParentSuffix.size());
  return std::string(consumer_key).append(".>");
}

std::string Encode(const SessionRecord& record, bool whole) {
  std::string text;
  json::Writer json(text);
  json.BeginObject();
  json.OptionalMember("origin", record.origin);
  json.Member("id", record.client_id);
  json.OptionalMember("clean", record.expiry_s == 0 || record.has_ended || record.is_split);
  json.Key("subs");
  json.BeginObject();
  for (const auto& [key, options] : record.filters) {
    if (whole || IsStored(record, options))
      json.Member(key, whole && IsLowered(record, key, options) ? 1 : options.qos);
  }
  json.EndObject();
  json.Key("cons");
  json.BeginObject();
  for (const auto& [key, consumer] : record.consumers) {
    json.Key(key);
    json.Json(consumer.config);
  }
  json.EndObject();
  if (record.releases) {
    json.Key("pubrel");
    json.Json(record.releases->config);
  }
  WriteOwnMembers(record, whole, json);
  json.EndObject();
  return text;
}

std::optional<SessionRecord> DecodeSessionRecord(std::string_view json) {
  SessionRecord record;
  record.expiry_s = kNever;
  record.may_hold_messages = true;
  std::string own;  // a copy, because the text of a value ends with its visit
  const auto kind = json::ReadObject(json, [&](std::string_view name, const json::Value& value) {
    if (name == "origin") record.origin = value.text;
    if (name == "id") record.client_id = value.text;
    if (name == "clean" && value.boolean) record.expiry_s = 0;
    if (name == "pubrel") record.releases = ReadConsumer(value);
    if (name == "martlet" && value.kind == json::Kind::kObject) own = value.text;
    if (name != "subs" && name != "cons") return;
    ForEachMember(value, [&](std::string_view key, const json::Value& one) {
      if (name == "subs") {
        if (IsOneWord(key)) record.filters[std::string(key)].qos = Clamped<uint8_t>(one, 2);
      } else if (std::optional<StoredConsumer> consumer = ReadConsumer(one)) {
        record.consumers.insert_or_assign(std::string(key), *std::move(consumer));
      }
    });
  });
  if (!kind.ok() || record.client_id.empty()) return std::nullopt;
  if (!IsConsumerName(record.origin)) record.origin.clear();
  ForEachMember(
      {.kind = json::Kind::kObject, .text = own},
      [&](std::string_view name, const json::Value& value) { ReadOwnMember(name, value, record); });
  return record;
}

std::string EncodeWill(const std::optional<Will>& will) {
  std::string text;
  json::Writer json(text);
  if (will) WriteWill(*will, json);
  return text;
}

std::optional<Will> DecodeWill(std::string_view json) {
  return ReadWill({.kind = json::Kind::kObject, .text = json});
}

Deadlines DeadlinesOf(const SessionRecord& record, uint32_t expiry_max_s) {
  Deadlines deadlines;
  if (record.disconnected_ms == 0) return deadlines;
  const auto after = [&](uint32_t seconds) {
    return seconds == kNever ? Deadlines::kNone : record.disconnected_ms + int64_t{seconds} * 1000;
  };
  deadlines.end = after(record.has_ended ? 0 : std::min(record.expiry_s, expiry_max_s));
  if (record.will) deadlines.will = std::min(after(record.will->delay_s), deadlines.end);
  return deadlines;
}

void ClaimWill(SessionRecord& record, Will will, int64_t now_ms) {
  will.delay_s = 0;
  record.will = std::move(will);
  record.disconnected_ms = now_ms + kWillClaimMs;
  if (std::exchange(record.has_ended, false)) record.expiry_s = 0;
}

int64_t NextSweep(const SessionRecord& record, uint32_t expiry_max_s) {
  // The record of an ended session stays until all servers have read it. One that was cut off
  // learns from it that its client has been given up.
  constexpr int64_t kEndedMs = 2000;
  constexpr int64_t kSharedMs = 10'000;  // until a shared consumer that it was the last of is gone
  constexpr int64_t kSweptMs = 3'600'000;
  if (record.has_ended && !record.will && record.disconnected_ms != 0) {
    const bool has_shared = !record.SharedFilters().empty();
    return record.disconnected_ms + (record.is_swept ? kSweptMs
                                     : has_shared    ? kSharedMs
                                                     : kEndedMs);
  }
  const Deadlines deadlines = DeadlinesOf(record, expiry_max_s);
  return std::min(deadlines.will, deadlines.end);
}

SweepPlan Sweep(SessionRecord& record, int64_t now_ms, bool origin_is_gone, uint32_t expiry_max_s) {
  SweepPlan plan;
  if (record.disconnected_ms == 0) {
    if (!origin_is_gone) return plan;
    record.disconnected_ms = now_ms;
    record.is_swept = plan.saves = true;
  }
  const Deadlines deadlines = DeadlinesOf(record, expiry_max_s);
  if (deadlines.will <= now_ms) {
    plan.will = std::exchange(record.will, std::nullopt);
    plan.saves = true;
  }
  if (!record.has_ended && deadlines.end <= now_ms)
    record.has_ended = plan.saves = plan.cleans = true;
  if (record.has_ended && NextSweep(record, expiry_max_s) <= now_ms)
    plan.cleans = plan.removes = true;
  return plan;
}

}  // namespace martlet::mqtt
