#include "mqtt/session_log.h"

#include <algorithm>
#include <array>
#include <optional>
#include <utility>

#include "json/reader.h"
#include "json/writer.h"
#include "mqtt/topic.h"

namespace martlet::mqtt {
namespace {

std::array<std::string, 2> ConsumerKeysOf(const std::string& key) {
  return {key, std::string(SplitFilter(key).parent).append(kParentSuffix)};
}

SessionRecord WithOnlySharedFilters(SessionRecord& record) {
  auto filters = std::exchange(record.filters, {});
  auto consumers = std::exchange(record.consumers, {});
  auto obsolete = std::exchange(record.obsolete, {});
  auto sent = std::exchange(record.sent, std::nullopt);
  SessionRecord head = record;
  head.filters.insert(filters.lower_bound("$share."), filters.lower_bound("$share/"));
  record.filters = std::move(filters);
  record.consumers = std::move(consumers);
  record.obsolete = std::move(obsolete);
  record.sent = std::move(sent);
  return head;
}

std::string HeadOf(SessionRecord& record) {
  SessionRecord head = WithOnlySharedFilters(record);
  head.log_entries = 0;
  return Encode(head);
}

std::string RecordMessage(SessionRecord& record, size_t bytes_max) {
  SessionRecord stored = record.is_split ? WithOnlySharedFilters(record) : record;
  stored.obsolete = record.obsolete;
  stored.sent = record.sent;
  std::string text = Encode(stored);
  if (text.size() <= bytes_max) return text;
  stored.sent.reset();
  return Encode(stored);
}

// An entry names filters, and has a record with what is left of them.
void AppendChanged(SessionRecord& record, size_t bytes_max, SessionLog::Plan& plan) {
  constexpr size_t kEntryBytes = size_t{64} << 10;
  while (!record.changed.empty()) {
    SessionRecord part;
    part.client_id = "-";
    part.expiry_s = record.expiry_s;
    std::vector<std::string> keys;
    for (size_t bytes = 0; !record.changed.empty(); record.changed.erase(record.changed.begin())) {
      const std::string& key = *record.changed.begin();
      if (key.starts_with("$share.")) continue;
      bytes += EstimatedFilterBytes(key, 1);
      if (!keys.empty() && bytes > std::min(kEntryBytes, bytes_max / 4)) break;
      keys.push_back(key);
      if (const auto found = record.filters.find(key); found != record.filters.end())
        part.filters.insert(*found);
      for (const std::string& name : ConsumerKeysOf(key)) {
        if (const auto found = record.consumers.find(name); found != record.consumers.end())
          part.consumers.insert(*found);
      }
    }
    if (keys.empty()) return;
    plan.writes.push_back({LogEntrySuffix(record, record.log_entries++), {}});
    json::Writer json(plan.writes.back().body);
    json.BeginObject();
    json.OptionalList("keys", keys);
    json.Key("record");
    json.Json(Encode(part));
    json.EndObject();
  }
}

size_t BytesOf(const SessionLog::Plan& plan) {
  size_t bytes = 0;
  for (const SessionLog::Write& write : plan.writes) bytes += write.body.size();
  return bytes;
}

}  // namespace

std::string LogEntrySuffix(const SessionRecord& record, uint64_t number) {
  return "." + record.log + "." + std::to_string(number);
}

bool ApplyLogEntry(std::string_view json, uint64_t number, SessionRecord& record) {
  std::vector<std::string> keys;
  std::optional<SessionRecord> part;
  const auto kind = json::ReadObject(json, [&](std::string_view name, const json::Value& value) {
    if (name == "record") part = DecodeSessionRecord(value.text);
    if (name != "keys") return;
    json::ReadArray(value.text, [&](const json::Value& key) {
      keys.emplace_back(key.text);
    }).IgnoreError();
  });
  if (!kind.ok() || !part) return false;
  for (const std::string& key : keys) {
    record.filters.erase(key);
    for (const std::string& name : ConsumerKeysOf(key)) {
      const auto before = record.consumers.extract(name);
      // The record already lists what its earlier entries have left to delete.
      if (!before || number < record.log_entries) continue;
      const auto now = part->consumers.find(name);
      if (now == part->consumers.end() || now->second.name != before.mapped().name)
        record.obsolete.push_back(before.mapped().name);
    }
  }
  record.filters.merge(part->filters);
  record.consumers.merge(part->consumers);
  record.log_entries = std::max(record.log_entries, number + 1);
  return true;
}

void SessionLog::Resume(const SessionRecord& record, size_t log_bytes) {
  const size_t bytes_max = 2 * record.EstimatedBytes();
  head_.clear();
  bytes_left_ = bytes_max - std::min(bytes_max, log_bytes);
}

bool SessionLog::CatchUp() {
  allowance_bytes_ = kAllowanceBytes;
  if (!is_record_behind_) return false;
  head_.clear();
  return true;
}

bool SessionLog::AffordsSnapshot(size_t changed_bytes) {
  constexpr size_t kAmplificationMax = 8;
  if (snapshot_bytes_ <= kAmplificationMax * changed_bytes) return true;
  if (snapshot_bytes_ > allowance_bytes_) return false;
  allowance_bytes_ -= snapshot_bytes_;
  return true;
}

SessionLog::Plan SessionLog::Save(SessionRecord& record, size_t bytes_max,
                                  std::string_view new_log) {
  const bool may_append = bytes_left_ > 0 && !record.log.empty() && !new_log.empty();
  Plan plan;
  if (may_append) AppendChanged(record, bytes_max, plan);
  bytes_left_ -= std::min(bytes_left_, BytesOf(plan));
  is_record_behind_ = !plan.writes.empty() && HeadOf(record) == head_ &&
                      (record.is_split || !AffordsSnapshot(BytesOf(plan)));
  if (!is_record_behind_) {
    if (may_append && record.is_split && record.EstimatedBytes() > bytes_max) {
      plan.writes.push_back({{}, RecordMessage(record, bytes_max)});
    } else {
      plan = Snapshot(record, bytes_max, new_log);
    }
    head_ = record.log.empty() ? std::string() : HeadOf(record);
  }
  const auto fits = [&](const Write& write) { return write.body.size() <= bytes_max; };
  if (std::ranges::all_of(plan.writes, fits)) return plan;
  RequireSnapshot();
  return {};
}

SessionLog::Plan SessionLog::Snapshot(SessionRecord& record, size_t bytes_max,
                                      std::string_view new_log) {
  // Enough for the 63 filters with QoS that nats-server allows.
  constexpr size_t kSmallBytes = size_t{32} << 10;
  Plan plan = {.is_snapshot = true};
  const bool needs_log = record.disconnected_ms == 0 && record.EstimatedBytes() > kSmallBytes;
  record.changed.clear();
  record.log = needs_log ? new_log : std::string_view();
  record.log_entries = 0;
  record.is_split = false;
  std::string text = RecordMessage(record, bytes_max);
  // The estimate leaves room for base64, in which a load gets the record.
  if (std::max(record.EstimatedBytes(), text.size()) > bytes_max && !new_log.empty()) {
    record.log = new_log;
    record.is_split = true;
    for (const auto& [key, options] : record.filters) record.changed.insert(key);
    for (const auto& [key, consumer] : record.consumers) record.changed.insert(FilterKeyOf(key));
    AppendChanged(record, bytes_max, plan);
    text = RecordMessage(record, bytes_max);
  }
  plan.writes.push_back({{}, std::move(text)});
  bytes_left_ = snapshot_bytes_ = BytesOf(plan);
  return plan;
}

}  // namespace martlet::mqtt
