#include "jetstream/backup/consumer_entry.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <absl/container/btree_map.h>

#include "jetstream/consumer/key_list.h"
#include "jetstream/fields.h"

namespace martlet::jetstream {
namespace {

// The same position as if each message had been delivered in its turn.
ConsumerRecord WithoutQueue(const ConsumerRecord& record) {
  absl::btree_map<uint64_t, int64_t> times;
  ReadKeyList(record.queue->keys,
              [&](uint64_t sequence, KeyHash /*key*/) { times[sequence] = record.created_ns; });
  for (size_t at = 0; at < record.queue->leases.size(); at += 3)
    times.erase(static_cast<uint64_t>(record.queue->leases[at]));
  for (size_t at = 0; at < record.pending.size(); at += 3)
    times[static_cast<uint64_t>(record.pending[at])] = record.pending[at + 2];
  ConsumerRecord plain = {
      .delivered = record.delivered, .floor = record.floor, .redelivered = record.redelivered};
  uint64_t delivery = record.floor.front();
  for (const auto& [sequence, time_ns] : times) {
    plain.pending.insert(plain.pending.end(), {static_cast<int64_t>(sequence),
                                               static_cast<int64_t>(++delivery), time_ns});
    plain.delivered = {std::max(plain.delivered.front(), delivery),
                       std::max(plain.delivered.back(), sequence)};
  }
  return plain;
}

void WritePosition(std::string_view name, const std::vector<uint64_t>& pair, json::Writer& json) {
  json.Key(name);
  json.BeginObject();
  json.Member("consumer_seq", pair.front());
  json.Member("stream_seq", pair.back());
  json.EndObject();
}

void WriteConsumerState(const ConsumerRecord& record, json::Writer& json) {
  json.BeginObject();
  WritePosition("delivered", record.delivered, json);
  WritePosition("ack_floor", record.floor, json);
  if (!record.pending.empty()) {
    json.Key("pending");
    json.BeginObject();
    for (size_t at = 0; at < record.pending.size(); at += 3) {
      json.Key(std::to_string(static_cast<uint64_t>(record.pending[at])));
      json.BeginObject();
      json.Member("Sequence", static_cast<uint64_t>(record.pending[at + 1]));
      json.Member("Timestamp", record.pending[at + 2]);
      json.EndObject();
    }
    json.EndObject();
  }
  if (!record.redelivered.empty()) {
    json.Key("redelivered");
    json.BeginObject();
    for (size_t at = 0; at < record.redelivered.size(); at += 2)
      json.Member(std::to_string(record.redelivered[at]), record.redelivered[at + 1]);
    json.EndObject();
  }
  json.EndObject();
}

}  // namespace

void WriteConsumerEntry(const ConsumerRecord& record, json::Writer& json) {
  ConsumerConfig config = record.config;
  config.name = record.name;
  json.BeginObject();
  json.Key("config");
  WriteFields(config, json);
  json.Key("state");
  if (record.queue) {
    WriteConsumerState(WithoutQueue(record), json);
    json.Key(kOwnRecordMember);
    WriteFields(record, json);
  } else {
    WriteConsumerState(record, json);
  }
  json.EndObject();
}

}  // namespace martlet::jetstream
