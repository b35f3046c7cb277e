#include "monitor/server_metrics.h"

#include <algorithm>

#include <martlet/version.h>

#include "monitor/gatewayz.h"
#include "monitor/pages.h"

namespace martlet::monitor {
namespace {

using metrics::Labels;

uint64_t ReadRowLimit(Query& query, const char* name) {
  constexpr uint64_t kDefault = 1000;
  constexpr uint64_t kMax = 10'000;
  const uint64_t limit = query.Text(name).empty() ? kDefault : query.Uint64(name);
  if (limit > kMax) query.Refuse("'" + std::string(name) + "' must be at most 10000");
  return limit;
}

double UnixSeconds(int64_t ns) {
  const int64_t whole_ms = ns / 1'000'000;
  return static_cast<double>(whole_ms) / 1000;
}

void WriteProcess(const ServerSnapshot& server, metrics::Exposition& out) {
  out.Single({"martlet_info", "Always 1."}, 1,
             Labels()
                 .With("server_name", server.info.server_name)
                 .With("version", kVersion)
                 .With("cluster_name", server.cluster_name()));
  out.Single({"martlet_healthy", "1 if /healthz answers 200."}, IsHealthy(server));
  out.Single({"process_start_time_seconds", "When the server was started, since 1970."},
             UnixSeconds(server.start_ns));
  out.Single({"process_cpu_seconds_total", "CPU time of the process."},
             metrics::Seconds(server.cpu_ns));
  out.Single({"process_resident_memory_bytes", "Its resident memory."}, server.resident_bytes);
  out.Single({"martlet_config_load_timestamp_seconds",
              "When the configuration was last loaded, since 1970."},
             UnixSeconds(server.config_loaded_ns));
  out.Single({"martlet_config_last_reload_successful", "0 if the last reload was refused."},
             !server.reload_failed);
  out.Single({"martlet_connections_limit", "max_connections."}, server.options.max_connections);
  out.Single({"martlet_output_queue_bytes", "Memory of output that connections have yet to take."},
             server.pending_bytes);
  out.Single({"martlet_output_queue_limit_bytes", "max_pending_total."}, server.pending_bytes_max);
  out.Family({"martlet_certificate_expiry_timestamp_seconds",
              "When a certificate of a port ends, or its authority, since 1970."});
  for (const CertificateExpiry& one : server.certificates)
    out.Sample(Labels().With("port", one.port), UnixSeconds(one.unix_ns));
}

void WriteAccounts(const MetricsInput& in, metrics::Exposition& out) {
  const auto accounts = ListedAccounts(in);
  const auto write = [&](const metrics::Metric& metric, uint64_t AccountTotals::*value) {
    out.Family(metric);
    for (const auto* one : accounts)
      out.Sample(Labels().With("account", one->first), one->second.*value);
  };
  write({"martlet_account_received_messages_total",
         "Messages from the clients, routes, gateways and links of an account."},
        &AccountTotals::in_msgs);
  write({"martlet_account_sent_messages_total", "Messages to them."}, &AccountTotals::out_msgs);
  out.Family({"martlet_account_connections", "Clients of an account."});
  for (const auto* one : accounts)
    out.Sample(Labels().With("account", one->first), in.summary.Of(one->first).connections);
  out.Single(
      {"martlet_unlisted_accounts", "Accounts without series of their own, because of the limit."},
      in.traffic.totals().size() - accounts.size());
  out.Single(
      {"martlet_slow_clients", "Clients whose output has been waiting for a second or more."},
      in.summary.slow_clients);
}

void WritePeers(const std::vector<PeerSum>& peers, metrics::Exposition& out) {
  std::map<std::string_view, const PeerSum*> by_name;
  for (const PeerSum& peer : peers) {
    by_name.emplace(peer.member.name.empty() ? peer.member.address : peer.member.name, &peer);
  }
  const auto write = [&](const metrics::Metric& metric,
                         std::optional<double> (*value)(const PeerSum&)) {
    out.Family(metric);
    for (const auto& [name, peer] : by_name) {
      if (const auto known = value(*peer)) out.Sample(Labels().With("peer", name), *known);
    }
  };
  write({"martlet_route_up", "1 if there is a route to a server, 0 if it is missing or silent."},
        [](const PeerSum& one) -> std::optional<double> { return one.member.is_connected(); });
  write({"martlet_route_round_trip_seconds", "Of the last PING to a server."},
        [](const PeerSum& one) {
          return one.rtt_ns == 0 ? std::nullopt
                                 : std::optional(static_cast<double>(one.rtt_ns) / 1e9);
        });
  write({"martlet_route_queue_bytes", "Output that waits for a server."},
        [](const PeerSum& one) { return std::optional(static_cast<double>(one.pending_bytes)); });
}

void WriteOtherClusters(const std::vector<ClusterLinks>& clusters, metrics::Exposition& out) {
  using Value = std::optional<double>;
  const auto write = [&](const metrics::Metric& metric, Value (*value)(const ClusterLinks&)) {
    out.Family(metric);
    for (const ClusterLinks& one : clusters) {
      if (const Value known = value(one))
        out.Sample(Labels().With("gateway", one.state.name), *known);
    }
  };
  write({"martlet_gateway_up", "1 if this server has its link to another cluster, else 0."},
        [](const ClusterLinks& one) -> Value { return one.outbound != nullptr; });
  write({"martlet_gateway_inbound_connections", "Links from that cluster to this server."},
        [](const ClusterLinks& one) { return Value(static_cast<double>(one.inbound.size())); });
  write({"martlet_gateway_round_trip_seconds", "Of the last PING to that cluster."},
        [](const ClusterLinks& one) {
          return one.rtt_ns() == 0 ? Value() : static_cast<double>(one.rtt_ns()) / 1e9;
        });
  write({"martlet_gateway_queue_bytes", "Output that waits for that cluster."},
        [](const ClusterLinks& one) { return Value(static_cast<double>(one.pending_bytes())); });
}

// Sums only: a hub may have ten thousand links, and their peers choose the names.
void WriteLinks(const MetricsInput& in, metrics::Exposition& out) {
  out.Single({"martlet_slow_links", "Links whose output has been waiting for a second or more."},
             in.summary.slow_links);
  const auto up =
      static_cast<size_t>(std::ranges::count(in.remotes, true, &RemoteState::is_connected));
  out.Single({"martlet_leaf_remotes", "Entries of leafnodes.remotes that are not disabled."}, up,
             Labels().With("state", "up"));
  out.Sample(Labels().With("state", "down"), in.remotes.size() - up);
}

void WriteStore(const ServerSnapshot& server, metrics::Exposition& out) {
  if (!server.options.jetstream.enabled) return;
  const StreamTotals& totals = server.streams;
  const Labels memory = Labels().With("storage", "memory");
  const Labels file = Labels().With("storage", "file");
  out.Single({"martlet_store_used_bytes", "Bytes of the streams on this server."},
             totals.memory_bytes, memory);
  out.Sample(file, totals.store_bytes);
  out.Single({"martlet_store_limit_bytes", "The limit for them."}, totals.max_memory_bytes, memory);
  out.Sample(file, totals.max_store_bytes);
  out.Single({"martlet_disk_failing", "1 while the disk refuses writes."}, totals.disk_error != 0);
  out.Single({"martlet_offline_streams", "Streams whose files cannot be read."}, totals.offline);
  out.Single({"martlet_api_requests_total", "Answered requests to the JetStream API."},
             totals.requests);
  out.Single({"martlet_api_errors_total", "Those answered with an error."}, totals.errors);
  out.Single({"martlet_stream_shard_up",
              "0 if the stream shard has not answered this scrape, which then lacks its series."},
             server.stream_details != nullptr);
}

}  // namespace

std::optional<MetricsQuery> ReadMetrics(Query& query) {
  MetricsQuery read;
  read.question.metrics = true;
  read.question.exporter_names = query.Text("exporter").empty() || query.Bool("exporter");
  read.question.streams_max = ReadRowLimit(query, "streams");
  read.question.consumers_max = ReadRowLimit(query, "consumers");
  read.accounts_max = ReadRowLimit(query, "accounts");
  return query.error().empty() ? std::optional(read) : std::nullopt;
}

AccountTraffic::ByName AccountTraffic::ClosedTraffic(const AccountView& view) {
  ByName closed;
  view.catalog.ForEach([&](const accounts::VersionPointer& one) {
    closed.emplace_hint(closed.end(), one->name(), view.use_of(one->id).closed);
  });
  return closed;
}

void AccountTraffic::Update(const ByName& closed, const Summary& summary) {
  const ByName before = std::exchange(totals_, closed);
  for (auto& [name, totals] : totals_) {
    const AccountSum sum = summary.Of(name);
    totals.Add(sum.clients);
    totals.Add(sum.routes);
    totals.Add(sum.gateways);
    const auto known = before.find(name);
    if (known == before.end()) continue;
    for (const auto member :
         {&AccountTotals::in_msgs, &AccountTotals::in_bytes, &AccountTotals::out_msgs,
          &AccountTotals::out_bytes, &AccountTotals::slow_consumers}) {
      totals.*member = std::max(totals.*member, known->second.*member);
    }
  }
}

std::vector<const AccountTraffic::ByName::value_type*> ListedAccounts(const MetricsInput& in) {
  std::vector<const AccountTraffic::ByName::value_type*> listed;
  for (const bool has_clients : {true, false}) {
    for (const auto& one : in.traffic.totals()) {
      if (listed.size() == in.query.accounts_max) return listed;
      if ((in.summary.Of(one.first).total_connections() > 0) == has_clients) listed.push_back(&one);
    }
  }
  return listed;
}

bool IsHealthy(const ServerSnapshot& server) {
  const bool is_member = server.cluster && server.cluster->streams_replicated;
  return Healthz({}, server).status == 200 && (!is_member || server.stream_details != nullptr);
}

void WriteServerMetrics(const MetricsInput& in, metrics::Exposition& out) {
  WriteProcess(in.server, out);
  WriteAccounts(in, out);
  WritePeers(in.peers, out);
  WriteOtherClusters(ByCluster(in.summary.gateways, in.server), out);
  WriteLinks(in, out);
  WriteStore(in.server, out);
}

}  // namespace martlet::monitor
