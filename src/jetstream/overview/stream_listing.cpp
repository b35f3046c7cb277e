#include "jetstream/overview/stream_listing.h"

#include <algorithm>
#include <vector>

#include "base/go_text.h"
#include "jetstream/fields.h"
#include "jetstream/overview/consumer_diagnoses.h"
#include "jetstream/overview/rows.h"
#include "metrics/search.h"

namespace martlet::jetstream {
namespace {

void WriteTimeUnlessZero(std::string_view name, int64_t unix_ns, json::Writer& json) {
  if (unix_ns != 0) json.Member(name, base::GoTime(unix_ns));
}

void WriteRowConfig(const std::string& config, json::Writer& json) {
  if (config.empty()) return;
  json.Key("config");
  json.Json(config);
}

void WriteOrderRow(const OrderRow& order, json::Writer& json) {
  json.Key("order");
  json.BeginObject();
  json.Member("by", order.by);
  json.Member("window", order.window);
  json.Member("keys", order.keys);
  if (order.largest_held > 0) {
    json.Member("largest_held", order.largest_held);
    json.Member("blocking_seq", order.blocking_sequence);
    json.Member("blocking_deliveries", order.blocking_deliveries);
  }
  json.EndObject();
}

void WriteDeadLetterRow(const DeadLetterRow& letters, json::Writer& json) {
  constexpr size_t kErrorBytesMax = 256;
  json.Key("dead_letters");
  json.BeginObject();
  json.Member("on", letters.on);
  json.Member("stored", letters.stored);
  json.Member("dropped", letters.dropped);
  if (letters.is_failing()) {
    json.Member("error", std::string_view(letters.error).substr(0, kErrorBytesMax));
    WriteTimeUnlessZero("failing_since", letters.failing_since_ns, json);
  }
  json.EndObject();
}

void WriteConsumerDetails(const ConsumerRow& row, json::Writer& json) {
  json.Member("deliveries", row.delivered_consumer);
  json.Member("delivered_seq", row.delivered_stream);
  json.Member("ack_floor_seq", row.floor_stream);
  WriteTimeUnlessZero("last_delivery", row.delivered_at_ns, json);
  WriteTimeUnlessZero("last_ack", row.acked_at_ns, json);
  if (row.max_ack_pending > 0) json.Member("max_ack_pending", row.max_ack_pending);
  if (row.is_push) json.Member("push_bound", row.is_bound);
  if (row.order) WriteOrderRow(*row.order, json);
  if (row.dead_letters) WriteDeadLetterRow(*row.dead_letters, json);
  WriteRowConfig(row.config, json);
}

void WriteListedConsumer(const ConsumerView& consumer, bool has_details, json::Writer& json) {
  const ConsumerRow& row = consumer.row;
  json.BeginObject();
  json.Member("name", row.name);
  json.Member("num_pending", row.undelivered);
  json.Member("num_ack_pending", row.unacknowledged);
  json.Member("num_redelivered", row.redelivered);
  json.Member("num_waiting", row.waiting);
  if (row.order) json.Member("num_held", row.held());
  if (row.dead_letters) json.Member("num_dying", row.dying());
  json.Key("causes");
  json.BeginArray();
  for (const metrics::Diagnosis& cause : ExplainWaiting(consumer)) {
    json.BeginObject();
    json.Member("kind", cause.kind);
    json.Member("severity", cause.severity_name());
    if (has_details) {
      json.Member("text", cause.text);
      json.Member("fix", cause.fix);
    }
    json.EndObject();
  }
  json.EndArray();
  if (has_details) WriteConsumerDetails(row, json);
  json.EndObject();
}

void WriteStreamDetails(const StreamRow& row, json::Writer& json) {
  constexpr size_t kFeedsMax = 200;
  json.Member("first_seq", row.first_sequence);
  json.Member("last_seq", row.last_sequence);
  json.Member("num_subjects", row.subjects);
  json.Key("sources");
  json.BeginArray();
  for (size_t i = 0; i < std::min(row.feeds.size(), kFeedsMax); ++i) {
    json.BeginObject();
    json.Member("name", row.feeds[i].origin);
    json.Member("lag", row.feeds[i].lag);
    json.EndObject();
  }
  json.EndArray();
  WriteRowConfig(row.config, json);
}

void WriteListedStream(const StreamRow& row, const metrics::Selection& selection, int64_t now_ns,
                       json::Writer& json) {
  json.BeginObject();
  json.Member("account", row.account);
  json.Member("name", row.name);
  json.OptionalMember("leader", row.leader);
  json.Member("replicas", row.replicas);
  json.Member("messages", row.messages);
  json.Member("bytes", row.bytes);
  FieldWriter(json).Optional("offload", row.offload);
  json.Member("consumer_count", row.consumer_count);
  json.Key("followers");
  json.BeginArray();
  for (const PeerRow& peer : row.peers) {
    json.BeginObject();
    json.Member("name", peer.server);
    json.Member("lag", peer.lag);
    json.Member("current", peer.is_current);
    json.OptionalMember("offline", !peer.is_online);
    json.EndObject();
  }
  json.EndArray();
  json.Key("consumers");
  json.BeginArray();
  for (const ConsumerRow& consumer : row.consumers) {
    WriteListedConsumer({row.account, row.name, consumer, now_ns}, !selection.consumer.empty(),
                        json);
  }
  json.EndArray();
  if (!selection.stream.empty()) WriteStreamDetails(row, json);
  json.EndObject();
}

// A string decoded, or an array as it is written.
}  // namespace

StreamListing ListLedStreams(Context& asker, const metrics::Selection& selection,
                             uint64_t rows_max) {
  if (rows_max == 0) return {};
  std::vector<StreamRow> rows = CollectRows(asker, selection);
  std::erase_if(rows, [](const StreamRow& row) { return !row.is_led_here; });
  const size_t streams = rows.size();
  const size_t consumers = CountConsumers(rows);
  LimitRows(rows, rows_max, rows_max);
  StreamListing listing = {.streams = {},
                           .unlisted_streams = streams - rows.size(),
                           .unlisted_consumers = consumers - CountConsumers(rows)};
  json::Writer json(listing.streams);
  json.BeginArray();
  for (const StreamRow& row : rows) WriteListedStream(row, selection, asker.now(), json);
  json.EndArray();
  return listing;
}

}  // namespace martlet::jetstream
