#include "jetstream/shared/consumer_entry.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <absl/container/flat_hash_set.h>

#include "jetstream/consumer/key_list.h"
#include "jetstream/fields.h"

namespace martlet::jetstream {
namespace {

// The position in front of the first held message. As a pending one it would count as delivered,
// and so be exhausted under `max_deliver: 1`. The numbers of the deliveries rise with the
// sequences.
ConsumerRecord WithoutQueue(const ConsumerRecord& record) {
  absl::flat_hash_set<uint64_t> out;
  for (const std::vector<int64_t>* const rows : {&record.pending, &record.queue->leases}) {
    for (size_t at = 0; at < rows->size(); at += 3) out.insert(static_cast<uint64_t>((*rows)[at]));
  }
  uint64_t last = record.delivered.back();
  ReadKeyList(record.queue->keys, [&](uint64_t sequence, KeyHash /*key*/) {
    if (!out.contains(sequence)) last = std::min(last, sequence - 1);
  });
  ConsumerRecord plain;
  plain.delivered = {record.delivered.front(), last};
  plain.floor = record.floor;
  auto delivery = static_cast<int64_t>(record.floor.front());
  for (size_t at = 0; at < record.pending.size(); at += 3) {
    if (std::cmp_greater(record.pending[at], last)) break;
    plain.pending.insert(plain.pending.end(),
                         {record.pending[at], ++delivery, record.pending[at + 2]});
  }
  for (size_t at = 0; at < record.redelivered.size() && record.redelivered[at] <= last; at += 2) {
    plain.redelivered.insert(plain.redelivered.end(),
                             {record.redelivered[at], record.redelivered[at + 1]});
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
