// The names of prometheus-nats-exporter, as it has them with -use_internal_server_name.
#include <algorithm>
#include <array>
#include <charconv>
#include <string>

#include "json/reader.h"
#include "monitor/gatewayz.h"
#include "monitor/pages.h"
#include "monitor/server_metrics.h"

namespace martlet::monitor {
namespace {

using metrics::Labels;

// A metric for each number in the page, and for a few of its texts.
void WriteVarzFields(std::string_view object, const std::string& prefix, const Labels& server,
                     metrics::Exposition& out) {
  constexpr std::string_view kTexts[] = {"server_id", "server_name", "version",
                                         "domain",    "leader",      "name"};
  // Our own, the operator's words, and what the exporter skips.
  constexpr std::string_view kSkipped[] = {"martlet", "tuning", "dropped_frames", "metadata",
                                           "cluster_port"};
  constexpr std::string_view kSkippedOfGateway[] = {"port", "auth_timeout", "tls_timeout",
                                                    "connect_retries"};
  (void)json::ReadObject(object, [&](std::string_view field, const json::Value& value) {
    if (std::ranges::count(kSkipped, field) > 0) return;
    if (prefix.ends_with("_cluster") && field.ends_with("_timeout")) return;
    if (prefix.ends_with("_gateway") && std::ranges::count(kSkippedOfGateway, field) > 0) return;
    if (field.starts_with('/')) field.remove_prefix(1);
    const std::string name = field.empty() ? prefix : prefix + "_" + std::string(field);
    const metrics::Metric metric = {name, "That field of /varz."};
    if (value.kind == json::Kind::kObject) {
      WriteVarzFields(value.text, name, server, out);
    } else if (value.kind == json::Kind::kNumber) {
      double number = 0;
      std::from_chars(value.text.data(), value.text.data() + value.text.size(), number);
      out.Single(metric, number, server);
    } else if (value.kind == json::Kind::kString && std::ranges::count(kTexts, field) > 0) {
      out.Single(metric, 1, server.With("value", value.text));
    }
  });
}

void WriteAccstatz(const MetricsInput& in, const Labels& server, metrics::Exposition& out) {
  const auto accounts = ListedAccounts(in);
  std::vector<Labels> labels;
  labels.reserve(accounts.size());
  for (const auto* one : accounts) {
    labels.push_back(server.With("account", one->first)
                         .With("account_id", one->first)
                         .With("account_name", one->first));
  }
  const auto write_sum = [&](const metrics::Metric& metric, uint64_t AccountSum::*value) {
    out.Family(metric);
    for (size_t i = 0; i < labels.size(); ++i)
      out.Sample(labels[i], in.summary.Of(accounts[i]->first).*value);
  };
  const auto write_total = [&](const metrics::Metric& metric, uint64_t AccountTotals::*value) {
    out.Family(metric);
    for (size_t i = 0; i < labels.size(); ++i) out.Sample(labels[i], accounts[i]->second.*value);
  };
  write_sum({"gnatsd_accstatz_current_connections", "Clients of an account."},
            &AccountSum::connections);
  write_sum({"gnatsd_accstatz_leaf_nodes", "Its links to leaf nodes and hubs."},
            &AccountSum::links);
  out.Family({"gnatsd_accstatz_total_connections", "Its clients and links."});
  for (size_t i = 0; i < labels.size(); ++i)
    out.Sample(labels[i], in.summary.Of(accounts[i]->first).total_connections());
  write_sum({"gnatsd_accstatz_subscriptions", "Their subscriptions."}, &AccountSum::subscriptions);
  write_total({"gnatsd_accstatz_received_messages", "Messages from its clients and from servers."},
              &AccountTotals::in_msgs);
  write_total({"gnatsd_accstatz_received_bytes", "Their bytes."}, &AccountTotals::in_bytes);
  write_total({"gnatsd_accstatz_sent_messages", "Messages to its clients and to servers."},
              &AccountTotals::out_msgs);
  write_total({"gnatsd_accstatz_sent_bytes", "Their bytes."}, &AccountTotals::out_bytes);
  write_total({"gnatsd_accstatz_slow_consumers", "Its clients that were closed as slow."},
              &AccountTotals::slow_consumers);
}

void WriteConnzSums(const Summary& summary, const Labels& server, metrics::Exposition& out) {
  AccountSum all;
  for (const auto& [name, sum] : summary.accounts) all.Add(sum);
  out.Single({"gnatsd_connz_total", "Open clients and links."}, all.total_connections(), server);
  out.Single(
      {"gnatsd_connz_num_connections", "The same: these sums are over all, not over one page."},
      all.total_connections(), server);
  out.Single({"gnatsd_connz_subscriptions", "Their subscriptions."}, all.subscriptions, server);
  out.Single({"gnatsd_connz_pending_bytes", "Their unsent output."}, all.pending_bytes, server);
  out.Single({"gnatsd_connz_in_msgs", "Messages from them."}, all.clients.in_msgs, server);
  out.Single({"gnatsd_connz_in_bytes", "Bytes from them."}, all.clients.in_bytes, server);
  out.Single({"gnatsd_connz_out_msgs", "Messages to them."}, all.clients.out_msgs, server);
  out.Single({"gnatsd_connz_out_bytes", "Bytes to them."}, all.clients.out_bytes, server);
}

void WriteSubszSums(const MetricsInput& in, const Labels& server, metrics::Exposition& out) {
  const Totals& totals = in.server.totals;
  const uint64_t there = totals.all_subscriptions();
  const uint64_t made = totals.all_subscriptions_made();
  const uint64_t matches = in.summary.cache_hits + in.summary.cache_misses;
  out.Single(
      {"gnatsd_subsz_num_subscriptions", "Subscriptions, with the interest of other servers."},
      there, server);
  out.Single({"gnatsd_subsz_num_inserts", "All that were ever made."}, made, server);
  out.Single({"gnatsd_subsz_num_removes", "Those that have ended."}, made - std::min(there, made),
             server);
  out.Single({"gnatsd_subsz_num_cache", "Entries in the match caches."}, in.summary.cache_entries,
             server);
  out.Single({"gnatsd_subsz_num_matches", "Look-ups in them."}, matches, server);
  out.Single({"gnatsd_subsz_cache_hit_rate", "The share that was found."},
             static_cast<double>(in.summary.cache_hits) /
                 static_cast<double>(std::max<uint64_t>(matches, 1)),
             server);
}

void WriteGatewaySeries(const MetricsInput& in, bool is_outbound, const Labels& server,
                        metrics::Exposition& out) {
  constexpr size_t kLinksMax = 1000;
  constexpr int64_t kSecondNs = 1'000'000'000;
  constexpr std::string_view kNames[] = {"configured",
                                         "conn_start_time_seconds",
                                         "conn_last_activity_seconds",
                                         "conn_uptime_seconds",
                                         "conn_idle_seconds",
                                         "conn_rtt",
                                         "conn_pending_bytes",
                                         "conn_in_msgs",
                                         "conn_out_msgs",
                                         "conn_in_bytes",
                                         "conn_out_bytes",
                                         "conn_subscriptions"};
  std::vector<std::pair<Labels, std::array<double, std::size(kNames)>>> rows;
  for (const GatewayInfo& link : in.summary.gateways) {
    if (link.is_outbound != is_outbound || rows.size() == kLinksMax) continue;
    const ConnectionInfo& info = link.connection;
    const auto number = [](auto value) { return static_cast<double>(value); };
    const auto seconds = [&](int64_t ns) { return number(std::max<int64_t>(ns, 0) / kSecondNs); };
    rows.push_back({server.With("gateway_name", in.server.options.gateway.name)
                        .With("cid", std::to_string(info.cid))
                        .With("remote_gateway_name", link.cluster),
                    {number(IsConfigured(link, in.server)), seconds(info.start_ns),
                     seconds(info.last_activity_ns), seconds(in.server.now_ns - info.start_ns),
                     seconds(in.server.now_ns - info.last_activity_ns), number(info.rtt_ns) / 1e9,
                     number(info.pending_bytes), number(info.in_msgs), number(info.out_msgs),
                     number(info.in_bytes), number(info.out_bytes), number(info.subscriptions)}});
  }
  for (size_t i = 0; i < std::size(kNames); ++i) {
    const std::string name = std::string("gnatsd_gatewayz_") + (is_outbound ? "out" : "in") +
                             "bound_gateway_" + std::string(kNames[i]);
    out.Family({name, "That field of /gatewayz."});
    for (const auto& [labels, values] : rows) out.Sample(labels, values[i]);
  }
}

}  // namespace

void WriteExporterMetrics(const MetricsInput& in, metrics::Exposition& out) {
  const ServerSnapshot& snapshot = in.server;
  const Labels server = Labels().With("server_id", snapshot.info.server_name);
  WriteVarzFields(Varz(snapshot).body, "gnatsd_varz", server, out);
  out.Single({"gnatsd_varz_start", "That field of /varz."}, snapshot.start_ns / 1'000'000, server);
  out.Single({"gnatsd_varz_config_load_time", "That field of /varz."},
             snapshot.config_loaded_ns / 1'000'000, server);
  const bool is_healthy = IsHealthy(snapshot);
  out.Single({"gnatsd_healthz_status", "0 if /healthz answers 200, else 1."}, !is_healthy, server);
  out.Single({"gnatsd_healthz_status_value", "1 with the value ok, or 0 with unavailable."},
             is_healthy, server.With("value", is_healthy ? "ok" : "unavailable"));
  out.Single({"gnatsd_routez_num_routes", "Connections to other servers."},
             in.summary.routes.size(), server);
  out.Single({"gnatsd_leafz_conn_nodes_total", "Links to leaf nodes and hubs."},
             snapshot.totals.leaves, server);
  if (snapshot.gateway) {
    for (const bool is_outbound : {true, false}) WriteGatewaySeries(in, is_outbound, server, out);
  }
  WriteConnzSums(in.summary, server, out);
  WriteSubszSums(in, server, out);
  WriteAccstatz(in, server, out);
}

}  // namespace martlet::monitor
