// What MQTT reads from its streams, to which any client of the account may be able to write.
//
// Input: one text. It is read as a session record, as an entry of its log, as each answer of
// JetStream, as an ack subject and as a payload of Sparkplug.
//
// Held to be true, whatever comes: a record survives being saved; its names are safe in subjects;
// it is swept exactly when it is due, and finally not at all; its will is sent at most once; an
// answer that is no JSON is no success; a new timestamp replaces the one before.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/check.h"
#include "input.h"
#include "json/reader.h"
#include "mqtt/session_log.h"
#include "mqtt/session_record.h"
#include "mqtt/sparkplug.h"
#include "mqtt/stream_api.h"
#include "mqtt/write_order.h"
#include "subject/subject.h"

namespace martlet::fuzz {
namespace {

bool IsObject(std::string_view text) {
  const auto kind = json::ReadObject(text, [](std::string_view, const json::Value&) {});
  return kind.ok() && *kind == json::Kind::kObject;
}

bool IsSafeSubject(std::string_view text) {
  return subject::IsValidLiteral(text) && text.find_first_of(" \t\r\n") == text.npos;
}

void CheckSweeps(mqtt::SessionRecord record, uint32_t expiry_max_s, bool origin_is_gone) {
  const bool had_will = record.will.has_value();
  const auto acts = [](const mqtt::SweepPlan& plan) { return plan.saves || plan.removes; };
  mqtt::SweepPlan plan = Sweep(record, 1, origin_is_gone, expiry_max_s);
  int wills = plan.will ? 1 : 0;
  for (int step = 0; !plan.removes; ++step) {
    const int64_t due_ms = NextSweep(record, expiry_max_s);
    if (due_ms == mqtt::Deadlines::kNone) return;
    CHECK(step < 3 && !acts(Sweep(record, due_ms - 1, false, expiry_max_s)));
    plan = Sweep(record, due_ms, false, expiry_max_s);
    CHECK(acts(plan));
    wills += plan.will ? 1 : 0;
  }
  CHECK(plan.cleans && wills == (had_will ? 1 : 0));
}

void CheckRecord(std::string_view text) {
  const std::optional<mqtt::SessionRecord> record = mqtt::DecodeSessionRecord(text);
  if (!record) return;
  for (const std::string& name : record->ConsumerNames())
    CHECK(IsSafeSubject(name) && name.find('.') == name.npos);
  for (const auto& [key, consumer] : record->consumers) {
    CHECK(IsSafeSubject(consumer.deliver_subject) &&
          consumer.deliver_subject.starts_with("$MQTT."));
    CHECK(IsObject(mqtt::CreateConsumerBody(mqtt::kMessageStream, consumer.config)));
  }
  for (const auto& [key, options] : record->filters) CHECK(options.qos <= 2);
  for (const bool whole : {false, true}) {
    // The first save may replace invalid UTF-8.
    const mqtt::SessionRecord saved = mqtt::DecodeSessionRecord(Encode(*record, whole)).value();
    CHECK(saved.expiry_s == record->expiry_s && saved.will.has_value() == record->will.has_value());
    CHECK(!whole || saved.filters == record->filters);
    const std::string again = Encode(saved, whole);
    CHECK(Encode(mqtt::DecodeSessionRecord(again).value(), whole) == again);
  }
  CheckSweeps(*record, mqtt::kNever, false);
  CheckSweeps(*record, 60, true);
}

// The second time it replaces each filter with itself.
void CheckLogEntry(std::string_view text) {
  mqtt::SessionRecord record;
  record.client_id = "dev";
  if (!mqtt::ApplyLogEntry(text, 0, record)) return;
  const auto filters = record.filters;
  CHECK(mqtt::ApplyLogEntry(text, 1, record));
  CHECK(record.filters == filters && record.obsolete.empty());
  CheckRecord(Encode(record));
}

void CheckAnswer(std::string_view text) {
  CHECK(mqtt::ReadStreamNames(text).names.size() <= text.size());
  const std::string tagged = "$MQTT.JSA.o.W." + std::string(text);
  if (const auto tag = mqtt::WriteTag::Parse(tagged))
    CHECK(mqtt::WriteOrder().Admit(*tag, tag->stream) == (tag->distance == 0));
  const mqtt::ApiReply reply = mqtt::ReadApiReply({}, text);
  CHECK(!reply.ok() || text.empty() || IsObject(text));
  CHECK(!reply.ok() || !reply.is_temporary);
  CHECK(mqtt::ReadApiReply(text, {}).status == mqtt::StatusOf(text));
  CHECK(mqtt::StatusOf(text) == 0 || mqtt::ReadDirectReply(text).subject.empty());
  if (const auto stored = mqtt::ReadStoredMessage(text)) {
    CHECK(stored->sequence != 0);
    CheckRecord(stored->body);
  }
  CHECK(mqtt::ReadConsumerInfo(text).delivered < UINT64_MAX);  // the next one is counted from it
  const mqtt::StreamInfo info = mqtt::ReadStreamInfo(text);
  const std::string completed = mqtt::CompletedStreamConfig(mqtt::kRetainedStream, info.config);
  if (completed.empty()) return;
  CHECK(IsObject(completed));
  CHECK(mqtt::CompletedStreamConfig(mqtt::kRetainedStream, completed).empty());
}

// An ack is built from the prefix, and has to name the same delivery.
void CheckAckSubject(std::string_view text) {
  const std::optional<mqtt::DeliveryInfo> at = mqtt::ReadDeliveryInfo(text);
  if (!at) return;
  const std::string ack = std::string(at->prefix) + "1." + std::to_string(at->sequence) + "." +
                          std::to_string(at->delivery) + ".0.0";
  const mqtt::DeliveryInfo again = mqtt::ReadDeliveryInfo(ack).value();
  CHECK(text.starts_with(again.prefix) && again.consumer == at->consumer);
  CHECK(again.sequence == at->sequence && again.delivery == at->delivery);
}

void CheckSparkplug(std::string_view text) {
  CHECK(mqtt::SparkplugKindOf(text) == mqtt::Sparkplug::kOther ||
        text.starts_with(mqtt::kSparkplugPrefix));
  const std::string stamped = mqtt::WithSparkplugTimestamp(text, 1);
  CHECK(stamped.size() <= text.size() + 2);
  CHECK(mqtt::WithSparkplugTimestamp(stamped, 300) == mqtt::WithSparkplugTimestamp(text, 300));
}

}  // namespace
}  // namespace martlet::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace martlet::fuzz;
  const std::string_view text = Input(data, size).Rest();
  CheckRecord(text);
  CheckLogEntry(text);
  CheckAnswer(text);
  CheckAckSubject(text);
  CheckSparkplug(text);
  return 0;
}
