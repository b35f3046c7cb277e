#include "control/peer/mesh_settings.h"

#include <algorithm>
#include <utility>

#include "auth/bcrypt.h"
#include "base/advertised_address.h"
#include "base/net_address.h"
#include "base/url.h"
#include "config/server_ports.h"
#include "delivery/accounts.h"
#include "subject/supercluster.h"

namespace martlet::control {
namespace {

proto::SubjectLists ListsOf(const SubjectRules& rules) {
  return {.given = rules.given, .allow = rules.allow, .deny = rules.deny};
}

// The port is `port` where none is given.
void SplitAdvertised(const std::string& text, uint16_t port, cluster::Settings& settings) {
  const auto address = base::ParseAdvertisedAddress(text);
  if (!address.ok()) return;  // there is none: start and reload refuse what is wrong
  settings.advertise_host = address->host;
  settings.advertise_port = address->port != 0 ? static_cast<uint16_t>(address->port) : port;
}

// Empty in operator mode, where any account may come later.
std::vector<std::string> AccountNames(const Options& options) {
  if (!options.access.operators.empty()) return {};
  std::vector<std::string> names = {std::string(delivery::kGlobalAccountName)};
  if (!options.system_account.empty()) names.push_back(options.system_account);
  for (const AccountOptions& account : options.access.accounts) names.push_back(account.name);
  return names;
}

}  // namespace

cluster::Settings SettingsOf(const session::ServerSettings& server, const std::string& name,
                             bool dynamic, uint16_t port) {
  const Options& options = server.options;
  const ClusterOptions& from = options.cluster;
  cluster::Settings settings;
  settings.server_id = server.info.server_id;
  settings.server_name = server.info.server_name;
  settings.version = server.info.version;
  settings.go = server.info.go;
  settings.max_payload = options.max_payload_bytes;
  settings.headers = options.headers;
  settings.name = name;
  settings.name_dynamic = dynamic;
  settings.host = from.host;
  settings.port = port;
  SplitAdvertised(from.advertise, port, settings);
  settings.own_ips = base::InterfaceAddresses();
  for (const std::string& route : from.routes) {
    if (std::optional<base::Url> url = base::ParseUrl(route)) {
      settings.routes.push_back(*std::move(url));
    }
  }
  settings.client_urls =
      session::ClientUrls(options, server.listeners.ports[session::ListenerId::kClients]);
  settings.websocket_urls =
      session::WebsocketUrls(options, server.listeners.ports[session::ListenerId::kWebsocket]);
  settings.leaf_url =
      session::LeafUrl(options, server.listeners.ports[session::ListenerId::kLeaves]);
  settings.tls = from.tls.enabled;
  settings.no_advertise = from.no_advertise;
  settings.connect_retries = from.connect_retries;
  settings.connect_backoff = from.connect_backoff;
  settings.connect_error_reports = options.connect_error_reports;
  settings.reconnect_error_reports = options.reconnect_error_reports;
  settings.user = from.user;
  settings.password = from.password;
  settings.alternate_password = from.alternate_password;
  settings.password_is_hashed = auth::IsBcrypt(from.password);
  settings.maps_certificates = from.tls.maps_to_user;
  settings.checks_known_urls = from.tls.checks_known_urls;
  settings.is_guarded = config::IsGuarded(config::ServerPort::kRoutes, options);
  settings.auth_timeout = std::chrono::duration_cast<std::chrono::milliseconds>(from.auth_timeout);
  settings.import = ListsOf(from.import);
  settings.exports = ListsOf(from.exports);
  settings.pool_size = from.pool_size;
  if (from.pool_size >= 1) settings.pinned_accounts = from.pinned_accounts;
  settings.system_account = options.system_account;
  settings.compression.mode =
      cluster::ParseCompression(from.compression).value_or(cluster::CompressionMode::kAccept);
  settings.compression.rtt_thresholds = from.rtt_thresholds;
  settings.accounts = AccountNames(options);
  settings.shares_streams = subject::SharesStreams(options);
  settings.has_uplinks = options.gateway.port != 0 || !options.leafnodes.remotes.empty();
  settings.awaits_mesh = AwaitsMesh(options);
  return settings;
}

bool AwaitsMesh(const Options& options) {
  const ClusterOptions& cluster = options.cluster;
  return cluster.port != 0 && !cluster.routes.empty() && cluster.accept_after_mesh.count() > 0;
}

gateway::Settings GatewaySettingsOf(const session::ServerSettings& server, uint16_t port) {
  const Options& options = server.options;
  return {.server_id = server.info.server_id,
          .server_name = server.info.server_name,
          .version = server.info.version,
          .max_payload = options.max_payload_bytes,
          .headers = options.headers,
          .options = options.gateway,
          .address = GatewayAddress(options.gateway, port),
          .password_is_hashed = auth::IsBcrypt(options.gateway.password),
          .is_guarded = config::IsGuarded(config::ServerPort::kGateways, options),
          .has_store = options.jetstream.enabled,
          .shares_streams = subject::SharesStreams(options),
          .has_routes = options.cluster.port != 0 && !options.cluster.routes.empty(),
          .connect_error_reports = options.connect_error_reports,
          .reconnect_error_reports = options.reconnect_error_reports};
}

cluster::Endpoint GatewayAddress(const GatewayOptions& options, uint16_t port) {
  if (!options.advertise.empty()) {
    const auto given = base::ParseAdvertisedAddress(options.advertise);
    if (given.ok())
      return {given->host, given->port != 0 ? static_cast<uint16_t>(given->port) : port};
  }
  if (!base::IsWildcardHost(options.host)) return {options.host, port};
  const std::vector<std::string> ips = base::GlobalUnicastAddresses();
  return {ips.empty() ? options.host : ips.front(), port};
}

}  // namespace martlet::control
