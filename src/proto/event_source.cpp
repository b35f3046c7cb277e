#include "proto/event_source.h"

#include <string>
#include <string_view>

#include "base/go_text.h"

namespace martlet::proto {

void WriteFeatureFlags(const Options& options, json::Writer& json) {
  json.Key("feature_flags");
  json.BeginObject();
  json.Member("js_ack_fc_v2", options.jetstream.ack_fc_v2);
  json.Member("js_api_reply_v2", false);
  json.Member("js_raft_delete_range", true);
  json.Member("js_snapshot_sources", false);
  json.EndObject();
}

void WriteEventSource(const Options& options, const ServerInfo& info, uint64_t sequence,
                      int64_t now_ns, json::Writer& json) {
  json.BeginObject();
  json.Member("name", std::string_view(info.server_name));
  json.Member("host", std::string_view(info.host));
  json.Member("id", std::string_view(info.server_id));
  json.OptionalMember("cluster", info.cluster);
  json.OptionalMember("domain", info.domain);
  json.Member("ver", std::string_view(info.version));
  json.OptionalList("tags", options.server_tags);
  if (!options.server_metadata.empty()) {
    json.Key("metadata");
    json.BeginObject();
    for (const auto& [name, value] : options.server_metadata) {
      json.Member(name, std::string_view(value));
    }
    json.EndObject();
  }
  WriteFeatureFlags(options, json);
  json.Member("jetstream", info.jetstream);
  json.Member("flags", info.jetstream ? 1 : 0);
  json.Member("seq", sequence);
  json.Member("time", base::GoTime(now_ns));
  json.EndObject();
}

void WriteTraffic(std::string_view name, uint64_t messages, uint64_t bytes, json::Writer& json) {
  json.Key(name);
  json.BeginObject();
  json.Member("msgs", messages);
  json.Member("bytes", bytes);
  json.EndObject();
}

}  // namespace martlet::proto
