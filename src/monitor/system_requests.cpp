#include "monitor/system_requests.h"

#include <algorithm>
#include <utility>

#include "base/ascii.h"
#include "json/writer.h"
#include "monitor/jsz.h"
#include "proto/event_source.h"

namespace martlet::monitor {
namespace {

// A nats-server counts those that claim JetStream among the members of its own meta group.
void WriteSource(const ServerSnapshot& server, uint64_t sequence, json::Writer& json) {
  proto::ServerInfo info = server.info;
  info.jetstream = RunsJetStream(server) && !server.hides_jetstream;
  if (server.hides_jetstream) info.domain.clear();
  proto::WriteEventSource(server.options, info, sequence, server.now_ns, json);
}

}  // namespace

bool Concerns(const Options& settings, const proto::ServerInfo& info, Query& options) {
  const bool exact = options.Bool("exact_match");
  const auto has = [&](const char* name, std::string_view own) {
    const std::string_view wanted = options.Text(name);
    return wanted.empty() || (exact ? own == wanted : own.find(wanted) != own.npos);
  };
  const auto has_tag = [&](const std::string& wanted) {
    return std::ranges::any_of(settings.server_tags, [&](const std::string& own) {
      return base::EqualNoCase(base::Trim(wanted, " \t\r\n"), own);
    });
  };
  const std::string_view domain = options.Text("domain");
  return has("server_name", info.server_name) && has("cluster", info.cluster) &&
         has("host", info.host) && (domain.empty() || domain == info.domain) &&
         std::ranges::all_of(options.List("tags"), has_tag);
}

std::string Idz(const ServerSnapshot& server) {
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  json.Member("name", std::string_view(server.info.server_name));
  json.Member("host", std::string_view(server.info.host));
  json.Member("id", std::string_view(server.info.server_id));
  json.EndObject();
  return body;
}

std::string ServerEvent(const ServerSnapshot& server, uint64_t sequence) {
  std::string body;
  json::Writer json(body);
  WriteSource(server, sequence, json);
  return body;
}

std::string Enveloped(const ServerSnapshot& server, const http::Response& response,
                      uint64_t sequence, std::string_view member) {
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  json.Key("server");
  WriteSource(server, sequence, json);
  // The answer of /healthz says by itself what is wrong.
  if (response.type == http::kJsonType) {
    if (!response.body.empty()) {
      json.Key(member);
      json.Json(response.body);
    }
  } else {
    json.Key("error");
    json.BeginObject();
    json.Member("code", response.status);
    json.Member("description", std::string_view(response.body));
    json.EndObject();
  }
  json.EndObject();
  return body;
}

}  // namespace martlet::monitor
