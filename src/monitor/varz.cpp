#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "base/go_text.h"
#include "base/url.h"
#include "json/writer.h"
#include "monitor/account_definition.h"
#include "monitor/go_values.h"
#include "monitor/jsz.h"
#include "monitor/pages.h"
#include "monitor/remotes.h"
#include "proto/event_source.h"

namespace martlet::monitor {
namespace {

using json::Writer;

void WriteEmptyObject(std::string_view name, Writer& json) {
  json.Key(name);
  json.BeginObject();
  json.EndObject();
}

// Go's Duration.Seconds.
double Seconds(std::chrono::nanoseconds duration) {
  return std::chrono::duration<double>(duration).count();
}

void WriteIdentity(const ServerSnapshot& server, Writer& json) {
  const proto::ServerInfo& info = server.info;
  json.Member("server_id", info.server_id);
  json.Member("server_name", info.server_name);
  json.Member("version", info.version);
  json.Member("proto", info.proto);
  json.OptionalMember("git_commit", info.git_commit);
  json.Member("go", info.go);
  json.Member("host", info.host);
  json.Member("port", info.port);
  json.OptionalMember("auth_required", info.auth_required);
  json.OptionalMember("tls_required", info.tls_required);
  json.OptionalMember("tls_verify", info.tls_verify);
  json.OptionalList("connect_urls", info.connect_urls);
  json.OptionalList("ws_connect_urls", server.websocket_urls);
}

void WriteNotAfter(int64_t ns, Writer& json) {
  if (ns != 0) json.Member("tls_cert_not_after", base::GoTime(ns));
}

void WriteCluster(const ServerSnapshot& server, Writer& json) {
  json.Key("cluster");
  json.BeginObject();
  json.OptionalMember("name", server.cluster_name());
  if (!server.cluster) return json.EndObject();
  const ClusterOptions& options = server.options.cluster;
  std::vector<std::string> urls;
  for (const std::string& route : options.routes) {
    if (const auto url = base::ParseUrl(route)) urls.push_back(url->host);
  }
  json.OptionalMember("addr", options.host);
  json.OptionalMember("cluster_port", server.cluster->port);
  json.OptionalMember("auth_timeout", Seconds(options.auth_timeout));
  json.OptionalList("urls", urls);
  json.Member("tls_timeout", Seconds(options.tls.timeout));
  json.OptionalMember("tls_required", options.tls.enabled);
  json.OptionalMember("tls_verify", options.tls.enabled);
  WriteNotAfter(server.route_tls_not_after_ns, json);
  json.OptionalMember("pool_size", options.pool_size);
  json.OptionalMember("write_deadline", options.write_deadline.count());
  if (options.close_at_write_deadline) json.Member("write_timeout", "close");
  json.EndObject();
}

// With the addresses that others have told, and without credentials.
void WriteRemoteGateway(const RemoteGatewayOptions& remote, const GatewaySnapshot& gateway,
                        Writer& json) {
  json.BeginObject();
  json.Member("name", remote.name);
  if (remote.tls.enabled) json.Member("tls_timeout", Seconds(remote.tls.timeout));
  const OtherCluster* const known = gateway.Find(remote.name);
  json.OptionalList("urls", known != nullptr ? known->addresses : HostsOf(remote.urls));
  json.EndObject();
}

void WriteGatewayOptions(const ServerSnapshot& server, Writer& json) {
  if (!server.gateway) return WriteEmptyObject("gateway", json);
  const GatewayOptions& options = server.options.gateway;
  json.Key("gateway");
  json.BeginObject();
  json.Member("name", options.name);
  json.Member("host", options.host);
  json.Member("port", server.gateway->port);
  json.Member("auth_timeout", Seconds(options.auth_timeout));
  json.Member("tls_timeout", Seconds(options.tls.timeout));
  json.OptionalMember("tls_required", options.tls.enabled);
  json.OptionalMember("tls_verify", options.tls.enabled);
  json.OptionalMember("advertise", options.advertise);
  json.OptionalMember("connect_retries", options.connect_retries);
  if (!options.remotes.empty()) {
    json.Key("gateways");
    json.BeginArray();
    for (const RemoteGatewayOptions& remote : options.remotes)
      WriteRemoteGateway(remote, *server.gateway, json);
    json.EndArray();
  }
  json.OptionalMember("reject_unknown", options.reject_unknown);
  json.OptionalMember("write_deadline", options.write_deadline.count());
  if (options.close_at_write_deadline) json.Member("write_timeout", "close");
  WriteNotAfter(server.gateway_tls_not_after_ns, json);
  json.EndObject();
}

void WriteLeafOptions(const ServerSnapshot& server, Writer& json) {
  const LeafOptions& options = server.options.leafnodes;
  json.Key("leaf");
  json.BeginObject();
  if (options.port != 0) {
    json.Member("host", options.host);
    json.Member("port", server.leaf_port);
    json.Member("auth_timeout", server.leaf_auth_timeout_seconds);
    json.Member("tls_timeout", Seconds(options.tls.timeout));
  }
  json.OptionalMember("tls_required", options.tls.enabled);
  json.OptionalMember("tls_verify", options.tls.enabled && options.tls.verify);
  WriteRemoteOptions(options.remotes, json);
  json.OptionalMember("write_deadline", options.write_deadline.count());
  if (options.close_at_write_deadline) json.Member("write_timeout", "close");
  WriteNotAfter(server.leaf_tls_not_after_ns, json);
  json.EndObject();
}

void WriteMqtt(const ServerSnapshot& server, Writer& json) {
  const MqttOptions& options = server.options.mqtt;
  if (options.port == 0) return WriteEmptyObject("mqtt", json);
  const std::vector<std::string>& mapped = server.options.access.certificate_types;
  json.Key("mqtt");
  json.BeginObject();
  json.Member("host", options.host);
  json.Member("port", server.mqtt_port);
  json.OptionalMember("no_auth_user", options.no_auth_user);
  if (options.auth_timeout.count() > 0) json.Member("auth_timeout", Seconds(options.auth_timeout));
  json.OptionalMember("tls_map", std::ranges::count(mapped, "MQTT") != 0);
  json.Member("tls_timeout", Seconds(options.tls.timeout));
  json.OptionalList("tls_pinned_certs", options.tls.pinned_certs);
  json.OptionalMember("js_domain", options.js_domain);
  json.OptionalMember("ack_wait", options.ack_wait.count());
  json.OptionalMember("max_ack_pending", int64_t{options.max_ack_pending});
  WriteNotAfter(server.mqtt_tls_not_after_ns, json);
  json.EndObject();
}

void WriteWebsocket(const ServerSnapshot& server, Writer& json) {
  const WebsocketOptions& options = server.options.websocket;
  if (options.port == 0) return WriteEmptyObject("websocket", json);
  const bool has_timeout = options.auth_timeout.count() > 0;
  json.Key("websocket");
  json.BeginObject();
  json.Member("host", options.host);
  json.Member("port", server.websocket_port);
  json.OptionalMember("advertise", options.advertise);
  json.OptionalMember("no_auth_user", options.no_auth_user);
  json.OptionalMember("jwt_cookie", options.jwt_cookie);
  json.OptionalMember("handshake_timeout", options.handshake_timeout.count());
  json.Member("auth_timeout",
              Seconds(has_timeout ? options.auth_timeout : server.options.auth_timeout));
  json.OptionalMember("no_tls", !options.tls.enabled);
  WriteNotAfter(server.websocket_tls_not_after_ns, json);
  json.OptionalMember("same_origin", options.same_origin);
  json.OptionalList("allowed_origins", options.allowed_origins);
  json.OptionalMember("compression", options.compression);
  json.EndObject();
}

void WriteProxies(const std::vector<std::string>& trusted, Writer& json) {
  if (trusted.empty()) return;
  json.Key("proxies");
  json.BeginObject();
  json.Key("trusted");
  json.BeginArray();
  for (const std::string& key : trusted) {
    json.BeginObject();
    json.Member("key", std::string_view(key));
    json.EndObject();
  }
  json.EndArray();
  json.EndObject();
}

void WriteOperators(const std::vector<TrustedOperator>& operators, Writer& json) {
  std::vector<std::string_view> jwts;
  for (const TrustedOperator& one : operators) {
    if (!one.jwt.empty()) jwts.push_back(one.jwt);
  }
  if (jwts.empty()) return;
  json.OptionalList("trusted_operators_jwt", jwts);
  json.Key("trusted_operators_claim");
  json.BeginArray();
  for (const std::string_view jwt : jwts) WriteClaims(jwt, json);
  json.EndArray();
}

void WriteSettings(const ServerSnapshot& server, Writer& json) {
  const Options& options = server.options;
  json.Member("max_connections", options.max_connections);
  json.OptionalMember("max_subscriptions", options.max_subscriptions);
  json.Member("ping_interval", options.ping_interval.count());
  json.Member("ping_max", options.ping_max);
  json.Member("http_host", options.http_host.empty() ? options.host : options.http_host);
  json.Member("http_port", options.http_port);
  json.Member("http_base_path", options.http_base_path);
  json.Member("https_port", options.https_port);
  json.Member("auth_timeout", Seconds(options.auth_timeout));
  json.Member("max_control_line", options.max_control_line_bytes);
  json.Member("max_connect_line", server.connect_line_bytes_max > 0
                                      ? server.connect_line_bytes_max
                                      : options.max_control_line_bytes);
  json.Member("max_payload", options.max_payload_bytes);
  json.Member("max_pending", options.max_pending_bytes);
  WriteCluster(server, json);
  WriteGatewayOptions(server, json);
  WriteLeafOptions(server, json);
  WriteMqtt(server, json);
  WriteWebsocket(server, json);
  WriteJetStream(server, json);
  WriteProxies(options.access.trusted_proxies, json);
  json.Member("tls_timeout", Seconds(options.tls.timeout));
  WriteNotAfter(server.tls_not_after_ns, json);
  json.Member("write_deadline", options.write_deadline.count());
  if (options.retry_writes) json.Member("write_timeout", "retry");
}

void WriteTraffic(const ServerSnapshot& server, Writer& json) {
  const Totals& totals = server.totals;
  json.Member("connections", totals.connections);
  json.Member("total_connections", totals.total_connections);
  json.Member("routes", server.cluster ? server.cluster->routes : 0);
  json.Member("remotes", server.cluster ? server.cluster->remotes : 0);
  json.Member("leafnodes", totals.leaves);
  json.Member("in_msgs", totals.all_in_msgs());
  json.Member("in_bytes", totals.all_in_bytes());
  json.Member("in_client_msgs", totals.in_msgs);
  json.Member("in_client_bytes", totals.in_bytes);
  json.Member("out_msgs", totals.all_out_msgs());
  json.Member("out_bytes", totals.all_out_bytes());
  json.Member("out_client_msgs", totals.out_msgs);
  json.Member("out_client_bytes", totals.out_bytes);
  json.Member("slow_consumers", totals.all_slow());
  json.Member("stale_connections", totals.all_stale());
  json.Member("stalled_clients", totals.stalled_clients);
  json.Member("subscriptions", totals.all_subscriptions());
}

void WriteRequests(const RequestCounts& requests, Writer& json) {
  json.Key("http_req_stats");
  json.BeginObject();
  for (const auto& [path, count] : requests) json.Member(path, count);
  json.EndObject();
}

// What the operator wrote on the server.
void WriteLabels(const Options& options, Writer& json) {
  json.OptionalList("tags", options.server_tags);
  if (!options.server_metadata.empty()) {
    json.Key("metadata");
    json.BeginObject();
    for (const auto& [name, value] : options.server_metadata) json.Member(name, value);
    json.EndObject();
  }
}

// What the reference does not count: what checks of routes have found; messages that were on their
// way, between shards or servers, when the subscription or the route was gone that they were for;
// and memory that waits for slow readers.
void WriteOwn(const ServerSnapshot& server, const Totals& totals, Writer& json) {
  json.Key("martlet");
  json.BeginObject();
  json.Member("interest_differences", totals.interest_differences);
  json.Key("long_turns");
  json.BeginObject();
  for (const auto& [labour, count] : totals.long_turns) json.OptionalMember(labour, count);
  json.EndObject();
  json.Member("longest_turn", totals.longest_turn_ns);
  json.Member("lost_interest", totals.lost_interest);
  json.Member("lost_routes", totals.lost_routes);
  json.Member("max_pending_total", server.pending_bytes_max);
  json.Member("member_differences", server.cluster ? server.cluster->member_differences : 0);
  json.Member("pending_total", server.pending_bytes);
  json.EndObject();
}

void WriteTuning(const TuningSnapshot& tuning, Writer& json) {
  if (tuning.outcomes.empty()) return;
  json.Key("tuning");
  json.BeginObject();
  for (const TuningOutcome& outcome : tuning.outcomes) {
    json.Key(outcome.key);
    json.BeginObject();
    json.Member("wanted", outcome.wanted);
    json.Member("got", outcome.got);
    json.OptionalMember("why", outcome.why);
    json.EndObject();
  }
  json.Key("shard_connections");
  json.BeginArray();
  for (const int64_t count : tuning.shard_connections) json.Value(count);
  json.EndArray();
  if (tuning.connections_elsewhere)
    json.Member("connections_elsewhere", *tuning.connections_elsewhere);
  json.EndObject();
}

void WriteByKind(std::string_view name, uint64_t clients, uint64_t routes, uint64_t gateways,
                 uint64_t leaves, Writer& json) {
  json.Key(name);
  json.BeginObject();
  json.Member("clients", clients);
  json.Member("routes", routes);
  json.Member("gateways", gateways);
  json.Member("leafs", leaves);
  json.EndObject();
}

}  // namespace

void WriteSlowByKind(const Totals& totals, Writer& json) {
  WriteByKind("slow_consumer_stats", totals.slow_consumers, totals.slow_routes,
              totals.slow_gateways, totals.slow_leaves, json);
}

void WriteStaleByKind(const Totals& totals, Writer& json) {
  WriteByKind("stale_connection_stats", totals.stale_connections, totals.stale_routes,
              totals.stale_gateways, totals.stale_leaves, json);
}

http::Response Varz(const ServerSnapshot& server) {
  std::string body;
  Writer json(body, server.layout());
  json.BeginObject();
  WriteIdentity(server, json);
  WriteSettings(server, json);
  json.Member("start", base::GoTime(server.start_ns));
  json.Member("now", base::GoTime(server.now_ns));
  json.Member("uptime", UptimeText(server.now_ns - server.start_ns));
  json.Member("mem", server.resident_bytes);
  json.Member("cores", server.cores);
  json.Member("gomaxprocs", server.shards);  // threads that serve clients at the same time
  json.Member("cpu", server.cpu_percent);
  WriteTraffic(server, json);
  WriteRequests(server.requests, json);
  json.Member("config_load_time", base::GoTime(server.config_loaded_ns));
  json.Member("config_digest", server.config_digest);
  WriteLabels(server.options, json);
  proto::WriteFeatureFlags(server.options, json);
  WriteOperators(server.options.access.operators, json);
  json.OptionalList("allowed_algorithms", server.options.allowed_algorithms);
  json.OptionalList("key_algorithms", std::vector<std::string>{"ed25519"});
  json.OptionalMember("system_account", server.options.system_account);
  const Totals& totals = server.totals;
  if (totals.pinned_account_fails != 0)
    json.Member("pinned_account_fails", totals.pinned_account_fails);
  WriteSlowByKind(totals, json);
  WriteStaleByKind(totals, json);
  json.Key("disk_io_wait_stats");
  json.BeginObject();
  for (const std::string_view none : {"waiters", "waits", "wait_time", "max_wait_time"}) {
    json.Member(none, 0);
  }
  json.EndObject();
  WriteOwn(server, totals, json);
  WriteTuning(server.tuning, json);
  json.EndObject();
  return http::JsonResponse(std::move(body));
}

}  // namespace martlet::monitor
