#include "monitor/jsz.h"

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
    json.Member("sync_interval", options.sync_interval.count());
    json.OptionalMember("sync_always", options.sync_interval.count() == 0);
  }
  json.OptionalMember("domain", options.domain);
  json.OptionalMember("unique_tag", options.unique_tag);
  json.OptionalMember("replica_reads", options.replica_reads);
  json.OptionalMember("strict", options.enabled && options.strict);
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
  if (!server.options.jetstream.enabled) return false;
  if (!server.cluster) return true;
  if (!server.cluster->streams_replicated) {
    return server.cluster->streams_decided && server.cluster->streams_elsewhere.empty();
  }
  if (server.stream_details == nullptr) return false;
  bool leads = false;
  (void)json::ReadObject(server.stream_details->meta_cluster,
                         [&](std::string_view name, const json::Value& value) {
                           if (name == "leader") leads = value.text == server.info.server_name;
                         });
  return leads;
}

}  // namespace

std::optional<JszQuery> ReadJsz(Query& query) {
  JszQuery out;
  out.question.consumers = query.Bool("consumers");
  out.question.streams = query.Bool("streams") || out.question.consumers;
  out.question.accounts = query.Bool("accounts") || out.question.streams;
  out.leader_only = query.Bool("leader-only");
  out.question.config = query.Bool("config");
  for (const std::string_view name : {"direct-consumers", "stream-leader-only", "raft"}) {
    (void)query.Bool(name);
  }
  (void)query.Int("offset");
  (void)query.Int("limit");
  if (!query.error().empty()) return std::nullopt;
  out.question.account = query.Text("acc");
  out.question.accounts |= !out.question.account.empty();
  return out;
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
  }
  json.EndObject();
}

http::Response Jsz(const JszQuery& query, const ServerSnapshot& server) {
  if (query.leader_only && !IsLeader(server))
    return http::TextResponse(400, std::string(kNotLeader));
  const bool on = server.options.jetstream.enabled;
  std::string body;
  json::Writer json(body, json::Writer::Layout::kIndented);
  json.BeginObject();
  WriteStats(server.streams, on, json);
  json.Member("server_id", std::string_view(server.info.server_id));
  json.Member("now", base::GoTime(server.now_ns));
  json.OptionalMember("disabled", !on);
  WriteConfig(server, json);
  if (const int64_t most = server.options.jetstream.max_ha_assets; most > 0) {
    json.Key("limits");
    json.BeginObject();
    json.Member("max_ha_assets", most);
    json.EndObject();
  }
  json.Member("streams", server.streams.streams);
  json.Member("consumers", server.streams.consumers);
  json.Member("messages", server.streams.messages);
  json.Member("bytes", server.streams.bytes);
  if (server.stream_details != nullptr && !server.stream_details->accounts.empty()) {
    json.Key("account_details");
    json.Json(server.stream_details->accounts);
  }
  if (server.stream_details != nullptr && !server.stream_details->meta_cluster.empty()) {
    json.Key("meta_cluster");
    json.Json(server.stream_details->meta_cluster);
  } else if (on && server.cluster && !server.cluster->streams_replicated) {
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
