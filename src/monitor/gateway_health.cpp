#include "monitor/gateway_health.h"

#include <string>

#include "base/go_text.h"
#include "base/net_address.h"
#include "monitor/go_values.h"

namespace martlet::monitor {
namespace {

// Links are not balanced, so only a server that is alone in its cluster must have an inbound one.
bool AwaitsInbound(const ClusterLinks& cluster, const ServerSnapshot& server) {
  constexpr int64_t kPatienceNs = 5'000'000'000;
  return cluster.outbound != nullptr && cluster.inbound.empty() &&
         (!server.cluster || server.cluster->remotes == 0) &&
         server.now_ns - cluster.outbound->connection.start_ns >= kPatienceNs;
}

std::string_view StateOf(const ClusterLinks& cluster, const ServerSnapshot& server) {
  if (cluster.outbound == nullptr) return cluster.inbound.empty() ? "down" : "inbound only";
  return AwaitsInbound(cluster, server) ? "outbound only" : "connected";
}

std::string AddressesOf(const ClusterLinks& cluster) {
  constexpr size_t kShownMax = 3;
  if (const GatewayInfo* const link = cluster.outbound)
    return base::JoinHostPort(link->connection.ip, link->connection.port);
  std::string list;
  for (size_t i = 0; i < cluster.state.addresses.size(); ++i) {
    if (i == kShownMax) return list + ", ...";
    list.append(i == 0 ? "" : ", ").append(cluster.state.addresses[i]);
  }
  return list;
}

std::string_view FixOfGateway(const OtherCluster& cluster) {
  const auto says = [&](std::string_view words) {
    return cluster.error.find(words) != std::string::npos;
  };
  if (says("Authorization") || says("Authentication"))
    return "Give its URL in gateway.gateways the user and password of its gateway block.";
  if (says("rejected")) return "Add this cluster to gateway.gateways on the servers of that one.";
  if (says("TLS") || says("tls") || says("x509"))
    return "Check gateway.tls in both clusters: each must trust the certificate of the other.";
  if (!cluster.is_configured)
    return "Check that it runs, and that its servers advertise addresses that this one can reach.";
  if (says("refused")) return "Start that cluster, or correct its URLs in gateway.gateways.";
  if (says("lookup")) return "Correct the host name in gateway.gateways, or its DNS record.";
  return "Check its name and its gateway port in gateway.gateways, and that no firewall blocks it.";
}

}  // namespace

void DiagnoseGateways(const std::vector<ClusterLinks>& clusters, const ServerSnapshot& server,
                      Diagnoses& out) {
  constexpr auto kError = metrics::Diagnosis::Severity::kError;
  for (const ClusterLinks& cluster : clusters) {
    const OtherCluster& state = cluster.state;
    const std::string addresses = AddressesOf(cluster);
    const std::string who =
        "cluster " + base::GoQuote(state.name) + (addresses.empty() ? "" : " (" + addresses + ")");
    if (server.gateway && AwaitsInbound(cluster, server)) {
      out.push_back(
          {"gateway_one_way", kError,
           "This server sends to " + who + ", but has no link from there, and so gets no messages.",
           "Check that its servers can reach " +
               base::JoinHostPort(server.gateway->advertised_host,
                                  server.gateway->advertised_port) +
               " and log in there, or set gateway.advertise. Their logs have the error."});
    }
    if (cluster.outbound != nullptr) continue;
    std::string text = "There has been no gateway to " + who + " for " +
                       UptimeText(static_cast<int64_t>(state.down_ms) * 1'000'000) +
                       (state.error.empty() ? "" : ": " + state.error) + ".";
    if (!cluster.inbound.empty()) text += " Its messages arrive, but none go there.";
    out.push_back({cluster.inbound.empty() ? "gateway_down" : "gateway_one_way", kError,
                   std::move(text), std::string(FixOfGateway(state))});
  }
}

void WriteClusterList(const std::vector<ClusterLinks>& clusters, const ServerSnapshot& server,
                      json::Writer& json) {
  json.Key("gateways");
  json.BeginArray();
  for (const ClusterLinks& cluster : clusters) {
    json.BeginObject();
    json.Member("name", cluster.state.name);
    json.Member("state", StateOf(cluster, server));
    json.Member("configured", cluster.state.is_configured);
    json.Member("address", AddressesOf(cluster));
    if (cluster.outbound != nullptr) json.OptionalMember("server", cluster.outbound->peer_name);
    json.Member("inbound", cluster.inbound.size());
    json.OptionalMember("rtt", cluster.rtt_ns());
    json.Member("pending_bytes", cluster.pending_bytes());
    json.EndObject();
  }
  json.EndArray();
}

}  // namespace martlet::monitor
