#include "monitor/accounts.h"

#include <algorithm>

#include "base/go_text.h"
#include "json/writer.h"
#include "monitor/go_values.h"
#include "monitor/pages.h"

namespace martlet::monitor {
namespace {

void WriteData(std::string_view name, uint64_t messages, uint64_t bytes, json::Writer& json) {
  json.Key(name);
  json.BeginObject();
  json.Member("msgs", messages);
  json.Member("bytes", bytes);
  for (const std::string_view none : {"gateways", "routes", "leafs"}) {
    json.Key(none);
    json.BeginObject();
    json.Member("msgs", 0);
    json.Member("bytes", 0);
    json.EndObject();
  }
  json.EndObject();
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

std::optional<unsigned> AccountsInquiry::Next(Piece& piece) {
  if (shard_ == shards_) return std::nullopt;
  piece.kind = Piece::Kind::kConnections;
  piece.cid = 0;
  piece.first = first_;
  return shard_;
}

void AccountsInquiry::Take(Piece& piece) {
  for (const ConnectionInfo& info : piece.connections) {
    auto at = sums_.find(info.account);
    if (at == sums_.end()) at = sums_.emplace(std::string(info.account), Sum()).first;
    Sum& sum = at->second;
    ++sum.connections;
    sum.subscriptions += info.subscriptions;
    sum.traffic.in_msgs += info.in_msgs;
    sum.traffic.in_bytes += info.in_bytes;
    sum.traffic.out_msgs += info.out_msgs;
    sum.traffic.out_bytes += info.out_bytes;
  }
  first_ = piece.last;
  if (piece.last) ++shard_;
}

http::Response AccountsInquiry::Details(const ServerSnapshot& server) {
  const std::string& account = accounts_.front();
  if (!server.accounts.contains(account)) {
    return http::TextResponse(400, "Account " + account + " does not exist");
  }
  const Sum& sum = sums_[account];
  std::string body;
  json::Writer json(body, server.layout());
  if (!detail_only_) {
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
  if (!detail_only_) json.EndObject();
  return http::JsonResponse(std::move(body));
}

http::Response AccountsInquiry::Answer(const ServerSnapshot& server) {
  if (details_) return Details(server);
  std::string body;
  json::Writer json(body, server.layout());
  BeginAnswer(server, json);
  json.Key("account_statz");
  json.BeginArray();
  bool is_empty = true;
  for (const auto& [name, closed] : server.accounts) {
    const Sum& sum = sums_[name];
    if (!accounts_.empty() && std::ranges::count(accounts_, name) == 0) continue;
    if (sum.connections == 0 && !unused_) continue;
    is_empty = false;
    json.BeginObject();
    json.Member("acc", std::string_view(name));
    json.Member("name", std::string_view(name));
    json.Member("conns", sum.connections);
    json.Member("leafnodes", 0);
    json.Member("total_conns", sum.connections);
    json.Member("num_subscriptions", sum.subscriptions);
    const AccountTotals& open = sum.traffic;
    WriteData("sent", open.out_msgs + closed.out_msgs, open.out_bytes + closed.out_bytes, json);
    WriteData("received", open.in_msgs + closed.in_msgs, open.in_bytes + closed.in_bytes, json);
    json.Member("slow_consumers", closed.slow_consumers);
    json.EndObject();
  }
  if (is_empty && server.over_nats && !unused_) return NoAnswer();
  json.EndArray();
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

}  // namespace martlet::monitor
