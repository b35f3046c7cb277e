#include "monitor/statsz.h"

#include <algorithm>
#include <string>

#include "base/go_text.h"
#include "json/writer.h"
#include "monitor/jsz.h"
#include "monitor/pages.h"
#include "proto/event_source.h"

namespace martlet::monitor {
namespace {

void WriteRoutes(const std::vector<RouteLoad>& routes, json::Writer& json) {
  if (routes.empty()) return;
  json.Key("routes");
  json.BeginArray();
  for (const auto& [name, info] : routes) {
    json.BeginObject();
    json.Member("rid", info.rid);
    json.OptionalMember("name", name);
    proto::WriteTraffic("sent", info.out_msgs, info.out_bytes, json);
    proto::WriteTraffic("received", info.in_msgs, info.in_bytes, json);
    json.Member("pending", info.pending_bytes);
    json.EndObject();
  }
  json.EndArray();
}

void WriteGatewayLoads(const std::vector<ClusterLinks>& clusters, json::Writer& json) {
  if (std::ranges::none_of(clusters, &ClusterLinks::outbound)) return;
  json.Key("gateways");
  json.BeginArray();
  for (const ClusterLinks& cluster : clusters) {
    if (cluster.outbound == nullptr) continue;
    const ConnectionInfo& out = cluster.outbound->connection;
    AccountTotals in;
    for (const GatewayInfo* const link : cluster.inbound)
      in.Add({link->connection.in_msgs, link->connection.in_bytes});
    json.BeginObject();
    json.Member("gwid", out.cid);
    json.Member("name", cluster.state.name);
    proto::WriteTraffic("sent", out.out_msgs, out.out_bytes, json);
    proto::WriteTraffic("received", in.in_msgs, in.in_bytes, json);
    json.Member("inbound_connections", cluster.inbound.size());
    json.EndObject();
  }
  json.EndArray();
}

}  // namespace

http::Response Statsz(const ServerSnapshot& server, const std::vector<RouteLoad>& routes,
                      const std::vector<ClusterLinks>& clusters) {
  const Totals& totals = server.totals;
  std::string body;
  json::Writer json(body, server.layout());
  json.BeginObject();
  json.Member("start", base::GoTime(server.start_ns));
  json.Member("mem", server.resident_bytes);
  json.Member("cores", server.cores);
  json.Member("cpu", server.cpu_percent);
  json.Member("connections", totals.connections);
  json.Member("total_connections", totals.total_connections);
  json.Member("active_accounts", server.accounts.CountActive());
  json.Member("subscriptions", totals.all_subscriptions());
  proto::WriteTraffic("sent", totals.all_out_msgs(), totals.all_out_bytes(), json);
  proto::WriteTraffic("sent_to_clients", totals.out_msgs, totals.out_bytes, json);
  proto::WriteTraffic("received", totals.all_in_msgs(), totals.all_in_bytes(), json);
  proto::WriteTraffic("received_from_clients", totals.in_msgs, totals.in_bytes, json);
  json.Member("slow_consumers", totals.all_slow());
  if (totals.all_slow() > 0) {
    WriteSlowByKind(totals, json);
  }
  if (const uint64_t stale = totals.all_stale(); stale > 0) {
    json.Member("stale_connections", stale);
    WriteStaleByKind(totals, json);
  }
  json.OptionalMember("stalled_clients", totals.stalled_clients);
  WriteRoutes(routes, json);
  WriteGatewayLoads(clusters, json);
  json.Member("active_servers",
              1 + (server.cluster ? server.cluster->remotes : 0) + totals.linked_servers);
  if (RunsJetStream(server) && !server.hides_jetstream) WriteJetStream(server, json);
  json.Member("gomaxprocs", server.shards);
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

}  // namespace martlet::monitor
