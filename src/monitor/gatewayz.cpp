#include "monitor/gatewayz.h"

#include <algorithm>

#include "json/writer.h"
#include "monitor/connz.h"
#include "monitor/pages.h"
#include "monitor/subscription_json.h"

namespace martlet::monitor {

GatewayzQuery ReadGatewayz(Query& query) {
  GatewayzQuery read;
  ReadSubs(query, read.subs, read.subs_detail);
  read.cluster = query.Text({"gw_name", "name"});
  read.account = query.Text({"acc_name", "account_name"});
  read.accounts = query.Bool({"accs", "accounts"}) || !read.account.empty();
  return read;
}

const OtherCluster* GatewaySnapshot::Find(std::string_view name) const {
  const auto found = std::ranges::find(clusters, name, &OtherCluster::name);
  return found == clusters.end() ? nullptr : &*found;
}

bool IsConfigured(const GatewayInfo& link, const ServerSnapshot& server) {
  const OtherCluster* const known = server.gateway ? server.gateway->Find(link.cluster) : nullptr;
  return link.is_outbound && known != nullptr && known->is_configured;
}

std::vector<ClusterLinks> ByCluster(const std::vector<GatewayInfo>& links,
                                    const ServerSnapshot& server) {
  if (!server.gateway) return {};
  std::map<std::string_view, ClusterLinks> by_name;
  for (const OtherCluster& known : server.gateway->clusters) by_name[known.name].state = known;
  std::map<uint64_t, const GatewayInfo*> by_age;
  for (const GatewayInfo& link : links) by_age.emplace(link.connection.cid, &link);
  for (const auto& [cid, link] : by_age) {
    ClusterLinks& cluster = by_name[link->cluster];
    cluster.state.name = link->cluster;
    if (link->is_outbound) {
      cluster.outbound = link;
    } else {
      cluster.inbound.push_back(link);
    }
  }
  std::vector<ClusterLinks> clusters;
  clusters.reserve(by_name.size());
  for (auto& [name, cluster] : by_name) clusters.push_back(std::move(cluster));
  return clusters;
}

std::optional<unsigned> GatewayzInquiry::Next(Piece& piece) {
  piece.first = first_;
  piece.account = query_.account;
  piece.test.clear();
  if (step_ % 2 == 1 && inbound_.empty()) ++step_;
  if (step_ < 2 * shards_) {
    piece.kind = step_ % 2 == 0 ? Piece::Kind::kGateways : Piece::Kind::kGatewayAccounts;
    piece.cids = inbound_;
    return step_ / 2;
  }
  if (outbound_.empty()) return std::nullopt;
  piece.kind = Piece::Kind::kGatewayInterest;
  return 0;
}

void GatewayzInquiry::Take(Piece& piece) {
  for (GatewayInfo& link : piece.gateways) {
    if (!query_.cluster.empty() && link.cluster != query_.cluster) continue;
    if (query_.accounts && link.is_outbound) outbound_[link.key] = link.connection.cid;
    if (query_.accounts && !link.is_outbound) inbound_.push_back(link.connection.cid);
    links_.push_back(std::move(link));
  }
  for (const auto& [cid, account] : piece.announced) accounts_[cid].try_emplace(account);
  for (InterestInfo& interest : piece.interest) {
    const auto link = outbound_.find(interest.key);
    if (link == outbound_.end()) continue;
    OfAccount& account = accounts_[link->second][interest.account];
    ++account.subscriptions;
    if (!interest.queue.empty()) ++account.queue_subscriptions;
    if (query_.subs || query_.subs_detail) account.list.push_back(std::move(interest));
  }
  first_ = piece.last;
  if (!piece.last) return;
  if (piece.kind == Piece::Kind::kGatewayAccounts) inbound_.clear();
  if (piece.kind == Piece::Kind::kGatewayInterest) outbound_.clear();
  ++step_;
}

http::Response GatewayzInquiry::Answer(const ServerSnapshot& server) {
  const std::vector<ClusterLinks> clusters = ByCluster(links_, server);
  std::string body;
  json::Writer json(body, server.layout());
  BeginAnswer(server, json);
  if (server.gateway) {
    json.Member("name", server.options.gateway.name);
    json.OptionalMember("host", server.gateway->advertised_host);
    json.OptionalMember("port", server.gateway->advertised_port);
  }
  json.Key("outbound_gateways");
  if (server.gateway && !query_.cluster.empty() &&
      std::ranges::none_of(clusters, &ClusterLinks::outbound)) {
    json.Null();
  } else {
    json.BeginObject();
    for (const ClusterLinks& cluster : clusters) {
      if (cluster.outbound == nullptr) continue;
      json.Key(cluster.state.name);
      WriteLink(*cluster.outbound, server, json);
    }
    json.EndObject();
  }
  json.Key("inbound_gateways");
  json.BeginObject();
  for (const ClusterLinks& cluster : clusters) {
    if (cluster.inbound.empty()) continue;
    json.Key(cluster.state.name);
    json.BeginArray();
    for (const GatewayInfo* const link : cluster.inbound) WriteLink(*link, server, json);
    json.EndArray();
  }
  json.EndObject();
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

void GatewayzInquiry::WriteLink(const GatewayInfo& link, const ServerSnapshot& server,
                                json::Writer& json) const {
  json.BeginObject();
  json.Member("configured", IsConfigured(link, server));
  json.Key("connection");
  WriteGatewayConnection(link.connection, server, json);
  if (const auto found = accounts_.find(link.connection.cid); found != accounts_.end()) {
    json.Key("accounts");
    json.BeginArray();
    for (const auto& [name, account] : found->second)
      WriteAccount(name, account, link.connection.cid, json);
    json.EndArray();
  }
  json.EndObject();
}

void GatewayzInquiry::WriteAccount(std::string_view name, const OfAccount& account, uint64_t cid,
                                   json::Writer& json) const {
  constexpr int kThreshold = 1000;  // of the optimistic mode, which no link is in
  json.BeginObject();
  json.Member("name", name);
  json.Member("interest_mode", "Interest-Only");
  json.Member("interest_only_threshold", kThreshold);
  json.OptionalMember("num_subs", account.subscriptions);
  json.OptionalMember("num_queue_subs", account.queue_subscriptions);
  if (!account.list.empty()) {
    json.Key(query_.subs_detail ? "subscriptions_list_detail" : "subscriptions_list");
    json.BeginArray();
    for (const InterestInfo& one : account.list) {
      if (query_.subs_detail) {
        WriteSubscription({.subject = one.subject, .queue = one.queue, .cid = cid}, nullptr, json);
      } else {
        json.Value(std::string_view(one.subject));
      }
    }
    json.EndArray();
  }
  json.EndObject();
}

}  // namespace martlet::monitor
