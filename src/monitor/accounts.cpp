#include "monitor/accounts.h"

#include <algorithm>

#include "base/go_text.h"
#include "json/writer.h"
#include "monitor/go_values.h"
#include "monitor/pages.h"
#include "monitor/system_requests.h"
#include "proto/event_source.h"

namespace martlet::monitor {
namespace {

void WriteData(std::string_view name, uint64_t messages, uint64_t bytes, uint64_t route_messages,
               uint64_t route_bytes, json::Writer& json) {
  json.Key(name);
  json.BeginObject();
  json.Member("msgs", messages + route_messages);
  json.Member("bytes", bytes + route_bytes);
  proto::WriteTraffic("gateways", 0, 0, json);
  proto::WriteTraffic("routes", route_messages, route_bytes, json);
  proto::WriteTraffic("leafs", 0, 0, json);
  json.EndObject();
}

void WriteStatz(const std::string& name, const AccountSum& sum, AccountTotals clients,
                json::Writer& json) {
  clients.Add(sum.clients);
  json.Member("acc", std::string_view(name));
  json.Member("name", std::string_view(name));
  json.Member("conns", sum.connections);
  json.Member("leafnodes", 0);
  json.Member("total_conns", sum.connections);
  json.Member("num_subscriptions", sum.subscriptions);
  WriteData("sent", clients.out_msgs, clients.out_bytes, sum.routes.out_msgs, sum.routes.out_bytes,
            json);
  WriteData("received", clients.in_msgs, clients.in_bytes, sum.routes.in_msgs, sum.routes.in_bytes,
            json);
  json.Member("slow_consumers", clients.slow_consumers);
}

// Without accounts in the configuration everybody has it.
bool HasJetStream(const Options& options, const std::string& account) {
  if (!options.jetstream.enabled || account == options.system_account) return false;
  bool only_system = true;
  for (const AccountOptions& one : options.access.accounts) {
    if (one.name == account) return one.jetstream.has_value();
    only_system &= one.name == options.system_account;
  }
  return only_system;
}

}  // namespace

http::Response AccountNames(const ServerSnapshot& server) {
  std::string body;
  json::Writer json(body, server.layout());
  BeginAnswer(server, json);
  json.OptionalMember("system_account", server.options.system_account);
  json.Key("accounts");
  json.BeginArray();
  for (const auto& [name, totals] : server.accounts) json.Value(std::string_view(name));
  json.EndArray();
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

http::Response AccountDetails(const AccountzQuery& query, const Summary& summary,
                              const ServerSnapshot& server) {
  const std::string& account = query.account;
  if (!server.accounts.contains(account)) {
    return http::TextResponse(400, "Account " + account + " does not exist");
  }
  const AccountSum sum = summary.Of(account);
  std::string body;
  json::Writer json(body, server.layout());
  if (!query.detail_only) {
    BeginAnswer(server, json);
    json.OptionalMember("system_account", server.options.system_account);
    json.Key("account_detail");
  }
  json.BeginObject();
  json.Member("account_name", std::string_view(account));
  json.Member("update_time", base::GoTime(server.config_loaded_ns));
  json.OptionalMember("is_system", account == server.options.system_account);
  json.Member("expired", false);
  json.Member("complete", true);
  json.Member("jetstream_enabled", HasJetStream(server.options, account));
  json.Member("leafnode_connections", 0);
  json.Member("client_connections", sum.connections);
  json.Member("subscriptions", sum.subscriptions);
  json.Member("name_tag", std::string_view(account));
  json.EndObject();
  if (!query.detail_only) json.EndObject();
  return http::JsonResponse(std::move(body));
}

http::Response Accstatz(const AccstatzQuery& query, const Summary& summary,
                        const ServerSnapshot& server) {
  std::string body;
  json::Writer json(body, server.layout());
  BeginAnswer(server, json);
  json.Key("account_statz");
  json.BeginArray();
  bool is_empty = true;
  for (const auto& [name, closed] : server.accounts) {
    const AccountSum sum = summary.Of(name);
    if (!query.accounts.empty() && std::ranges::count(query.accounts, name) == 0) continue;
    if (sum.connections == 0 && !query.unused) continue;
    is_empty = false;
    json.BeginObject();
    WriteStatz(name, sum, closed, json);
    json.EndObject();
  }
  if (is_empty && server.over_nats && !query.unused) return NoAnswer();
  json.EndArray();
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

std::string ConnsEvent(const std::string& account, const Summary& summary,
                       const ServerSnapshot& server, uint64_t sequence, std::string_view id) {
  std::string body;
  json::Writer json(body);
  json.BeginObject();
  json.Member("type", "io.nats.server.advisory.v1.account_connections");
  json.Member("id", id);
  json.Member("timestamp", base::GoTime(server.now_ns));
  json.Key("server");
  json.Json(ServerEvent(server, sequence));
  WriteStatz(account, summary.Of(account), server.accounts.at(account), json);
  json.EndObject();
  return body;
}

}  // namespace martlet::monitor
