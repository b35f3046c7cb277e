#include "monitor/accounts.h"

#include <algorithm>
#include <set>

#include "base/go_text.h"
#include "json/writer.h"
#include "monitor/account_definition.h"
#include "monitor/go_values.h"
#include "monitor/pages.h"
#include "monitor/subsz.h"
#include "monitor/system_requests.h"
#include "proto/event_source.h"

namespace martlet::monitor {
namespace {

std::string_view NameTag(const accounts::Version& account) {
  const bool has_tag = account.claims() != nullptr && !account.claims()->name.empty();
  return has_tag ? account.claims()->name : account.name();
}

using TrafficMember = uint64_t AccountTotals::*;

void WriteData(std::string_view name, const AccountTotals& clients, const AccountSum& sum,
               TrafficMember messages, TrafficMember bytes, json::Writer& json) {
  json.Key(name);
  json.BeginObject();
  json.Member("msgs", clients.*messages + sum.routes.*messages + sum.gateways.*messages);
  json.Member("bytes", clients.*bytes + sum.routes.*bytes + sum.gateways.*bytes);
  proto::WriteTraffic("gateways", sum.gateways.*messages, sum.gateways.*bytes, json);
  proto::WriteTraffic("routes", sum.routes.*messages, sum.routes.*bytes, json);
  proto::WriteTraffic("leafs", sum.of_links.*messages, sum.of_links.*bytes, json);
  json.EndObject();
}

void WriteStatz(const accounts::Version& account, const AccountSum& sum, const AccountView& view,
                json::Writer& json) {
  AccountTotals clients = view.use_of(account.id).closed;
  clients.Add(sum.clients);
  json.Member("acc", account.name());
  json.Member("name", NameTag(account));
  json.Member("conns", sum.connections);
  json.Member("leafnodes", sum.links);
  json.Member("total_conns", sum.total_connections());
  json.Member("num_subscriptions", sum.subscriptions);
  WriteData("sent", clients, sum, &AccountTotals::out_msgs, &AccountTotals::out_bytes, json);
  WriteData("received", clients, sum, &AccountTotals::in_msgs, &AccountTotals::in_bytes, json);
  json.Member("slow_consumers", clients.slow_consumers);
}

// Without accounts in the configuration everybody has it.
bool HasJetStream(const Options& options, const accounts::Version& account) {
  if (!options.jetstream.enabled || account.name() == options.system_account) return false;
  if (account.options().jetstream) return true;
  return account.name() == subject::kGlobalAccountName && options.access.operators.empty() &&
         std::ranges::all_of(options.access.accounts, [&](const AccountOptions& one) {
           return one.name == options.system_account;
         });
}

}  // namespace

// The catalog keeps the version, and with it the text, until its next change.
std::string_view AccountView::TagOf(std::string_view name) const {
  const accounts::VersionPointer account = catalog.Find(name);
  return account == nullptr ? name : NameTag(*account);
}

size_t AccountView::CountActive() const {
  size_t count = 0;
  catalog.ForEach([&](const accounts::VersionPointer& one) {
    if (use_of(one->id).has_clients) ++count;
  });
  return count;
}

http::Response AccountNames(const ServerSnapshot& server) {
  std::string body;
  json::Writer json(body, server.layout());
  BeginAnswer(server, json);
  json.OptionalMember("system_account", server.options.system_account);
  json.Key("accounts");
  json.BeginArray();
  server.accounts.catalog.ForEach(
      [&](const accounts::VersionPointer& one) { json.Value(one->name()); });
  json.EndArray();
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

http::Response AccountDetails(const AccountzQuery& query, const Summary& summary,
                              const ServerSnapshot& server) {
  const std::string& account = query.account;
  const accounts::VersionPointer version = server.accounts.catalog.Find(account);
  if (version == nullptr) {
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
  json.Member("update_time", base::GoTime(version->made_at * 1'000'000'000));
  json.OptionalMember("is_system", account == server.options.system_account);
  json.Member("expired", version->is_expired);
  json.Member("complete", version->refusals.empty());
  json.Member("jetstream_enabled", HasJetStream(server.options, *version));
  json.Member("leafnode_connections", sum.links);
  json.Member("client_connections", sum.connections);
  json.Member("subscriptions", sum.subscriptions);
  json.Member("name_tag", NameTag(*version));
  WriteDefinition(*version, json);
  json.Key("sublist_stats");
  json.BeginObject();
  WriteSublistStats({sum.subscriptions, sum.subscriptions, summary.cache_entries,
                     summary.cache_hits, summary.cache_misses},
                    json);
  json.EndObject();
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
  const auto write = [&](const accounts::VersionPointer& account) {
    if (account == nullptr) return;
    const AccountSum sum = summary.Of(account->name());
    if (sum.total_connections() == 0 && !query.unused) return;
    is_empty = false;
    json.BeginObject();
    WriteStatz(*account, sum, server.accounts, json);
    json.EndObject();
  };
  if (query.accounts.empty()) server.accounts.catalog.ForEach(write);
  for (const std::string& name :
       std::set<std::string>(query.accounts.begin(), query.accounts.end())) {
    write(server.accounts.catalog.Find(name));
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
  WriteStatz(*server.accounts.catalog.Find(account), summary.Of(account), server.accounts, json);
  json.EndObject();
  return body;
}

}  // namespace martlet::monitor
