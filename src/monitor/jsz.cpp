#include "monitor/jsz.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "json/reader.h"
#include "monitor/go_values.h"

namespace martlet::monitor {
namespace {

constexpr int kApiLevel = 5;

void WriteConfig(const ServerSnapshot& server, json::Writer& json) {
  const JetStreamOptions& options = server.options.jetstream;
  json.Key("config");
  json.BeginObject();
  json.Member("max_memory", server.streams.max_memory_bytes);
  json.Member("max_storage", server.streams.max_store_bytes);
  json.OptionalMember("store_dir", server.streams.store_dir);
  if (options.enabled) {
    // Beside `always` the reference shows its default interval, and tools show neither without it.
    const bool always = options.sync_interval.count() == 0;
    json.Member("sync_interval", always ? int64_t{120'000'000'000} : options.sync_interval.count());
    json.OptionalMember("sync_always", always);
  }
  json.OptionalMember("domain", options.domain);
  json.OptionalMember("unique_tag", options.unique_tag);
  json.OptionalMember("parallel_writes", options.parallel_writes);
  json.OptionalMember("confirm_stores", options.confirm_stores);
  json.OptionalMember("replica_reads", options.replica_reads);
  json.OptionalMember("strict", options.enabled && options.strict);
  json.EndObject();
}

void WriteLimits(const JetStreamOptions& options, json::Writer& json) {
  constexpr int64_t kDefaultMaxConsumers = 1000;
  json.Key("limits");
  json.BeginObject();
  json.OptionalMember("max_request_batch", options.max_request_batch);
  json.OptionalMember("max_ack_pending", options.max_ack_pending);
  json.OptionalMember("max_ha_assets", options.max_ha_assets);
  json.OptionalMember("max_duplicate_window", options.max_duplicate_window.count());
  json.OptionalMember("max_batch_inflight_per_stream", options.max_batches_per_stream);
  json.OptionalMember("max_batch_inflight_total", options.max_batches_total);
  json.OptionalMember("max_batch_size", options.max_batch_messages);
  json.OptionalMember("max_batch_timeout", options.batch_timeout.count());
  json.Member("default_max_consumers",
              options.max_consumers == 0 ? kDefaultMaxConsumers : options.max_consumers);
  json.EndObject();
}

void WriteStats(const StreamTotals& totals, bool on, json::Writer& json) {
  json.Member("memory", totals.memory_bytes);
  json.Member("storage", totals.store_bytes);
  json.Member("reserved_memory", totals.reserved_memory_bytes);
  json.Member("reserved_storage", totals.reserved_store_bytes);
  json.Member("accounts", totals.accounts);
  json.Member("ha_assets", totals.meta.empty() ? 0 : totals.replicated + 1);
  json.Key("api");
  json.BeginObject();
  json.Member("level", on ? kApiLevel : 0);
  json.Member("total", totals.requests);
  json.Member("errors", totals.errors);
  json.EndObject();
}

// Of the meta group, or the one server that runs JetStream.
bool IsLeader(const ServerSnapshot& server) {
  if (!server.cluster || !server.cluster->streams_replicated) return RunsJetStream(server);
  if (server.stream_details == nullptr) return false;
  bool leads = false;
  (void)json::ReadObject(server.stream_details->meta_cluster,
                         [&](std::string_view name, const json::Value& value) {
                           if (name == "leader") leads = value.text == server.info.server_name;
                         });
  return leads;
}

http::Response OneAccount(const std::string& name, const ServerSnapshot& server) {
  std::string body;
  if (server.stream_details != nullptr) {
    (void)json::ReadArray(server.stream_details->accounts,
                          [&](const json::Value& account) { body = account.text; });
  }
  if (!body.empty()) return http::JsonResponse(std::move(body));
  return http::TextResponse(
      400, "account " + base::GoQuote(name) +
               (server.accounts.contains(name) ? " not jetstream enabled" : " not found"));
}

}  // namespace

std::optional<JszQuery> ReadJsz(Query& query) {
  constexpr uint64_t kAccountsInPage = 1024;
  JszQuery out;
  StreamQuestion& question = out.question;
  question.consumers = query.Bool({"consumers", "consumer"});
  question.streams = query.Bool("streams") || question.consumers;
  question.accounts = query.Bool("accounts") || question.streams;
  out.leader_only = query.Bool({"leader-only", "leader_only"});
  question.config = query.Bool("config");
  // Mirrors and sources have no consumers here.
  (void)query.Bool({"direct-consumers", "direct_consumer"});
  question.led_only = query.Bool({"stream-leader-only", "stream_leader_only"});
  question.group_names = query.Bool("raft");
  question.offset = static_cast<uint64_t>(std::max<int64_t>(query.Int("offset"), 0));
  const int64_t limit = query.Int("limit");
  question.limit = limit == 0 ? kAccountsInPage : static_cast<uint64_t>(limit);
  if (!query.error().empty()) return std::nullopt;
  question.account = query.Text({"acc", "account"});
  question.accounts |= !question.account.empty();
  return out;
}

bool RunsJetStream(const ServerSnapshot& server) {
  return server.options.jetstream.enabled &&
         (!server.cluster || server.cluster->streams_replicated ||
          (server.cluster->streams_decided && server.cluster->streams_elsewhere.empty()));
}

void WriteJetStream(const ServerSnapshot& server, json::Writer& json) {
  json.Key("jetstream");
  json.BeginObject();
  if (server.options.jetstream.enabled) {
    WriteConfig(server, json);
    json.Key("stats");
    json.BeginObject();
    WriteStats(server.streams, true, json);
    json.EndObject();
    if (!server.streams.meta.empty()) {
      json.Key("meta");
      json.Json(server.streams.meta);
    }
    WriteLimits(server.options.jetstream, json);
  }
  json.EndObject();
}

http::Response Jsz(const JszQuery& query, const ServerSnapshot& server) {
  if (query.account_only) return OneAccount(query.question.account, server);
  if (query.leader_only && (query.has_other_meta_group || !IsLeader(server))) {
    return server.over_nats ? NoAnswer() : http::TextResponse(400, "not leader");
  }
  const bool on = server.options.jetstream.enabled;
  std::string body;
  json::Writer json(body, server.layout());
  json.BeginObject();
  WriteStats(server.streams, on, json);
  json.Member("server_id", std::string_view(server.info.server_id));
  json.Member("now", base::GoTime(server.now_ns));
  json.OptionalMember("disabled", !on);
  WriteConfig(server, json);
  if (on) WriteLimits(server.options.jetstream, json);
  json.Member("streams", server.streams.streams);
  json.Member("consumers", server.streams.consumers);
  if (server.stream_details != nullptr) {
    json.OptionalMember("streams_leader", server.stream_details->led_streams);
    json.OptionalMember("consumers_leader", server.stream_details->led_consumers);
  }
  json.Member("messages", server.streams.messages);
  json.Member("bytes", server.streams.bytes);
  if (server.stream_details != nullptr && !server.stream_details->accounts.empty()) {
    json.Key("account_details");
    json.Json(server.stream_details->accounts);
  }
  const bool shows_meta = !query.has_other_meta_group || !IsLeader(server);
  if (shows_meta && server.stream_details != nullptr &&
      !server.stream_details->meta_cluster.empty()) {
    json.Key("meta_cluster");
    json.Json(server.stream_details->meta_cluster);
  } else if (shows_meta && on && server.cluster && !server.cluster->streams_replicated) {
    const std::string& elsewhere = server.cluster->streams_elsewhere;
    json.Key("meta_cluster");
    json.BeginObject();
    json.Member("name", std::string_view(server.cluster->name));
    json.OptionalMember("leader", !server.cluster->streams_decided ? std::string_view()
                                  : elsewhere.empty()              ? server.info.server_name
                                                                   : elsewhere);
    json.Member("cluster_size", 1);
    json.EndObject();
  }
  json.Member("total", server.streams.accounts);
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

std::optional<unsigned> StreamsInquiry::Next(Piece& piece) {
  if (std::exchange(asked_, true)) return std::nullopt;
  piece.kind = Piece::Kind::kStreams;
  piece.first = true;
  piece.stream_question = question_;
  return shard_;
}

void StreamsInquiry::Take(Piece& piece) { answer_ = std::move(piece.stream_answer); }

http::Response StreamsInquiry::Answer(const ServerSnapshot& server) {
  ServerSnapshot complete = server;
  complete.stream_details = &answer_;
  return page_(complete);
}

}  // namespace martlet::monitor
