#include "config/adjustments.h"

#include <algorithm>
#include <limits>
#include <set>

#include "base/go_text.h"
#include "config/gateway_rules.h"
#include "config/server_ports.h"
#include "config/tuning_keys.h"
#include "config/validate.h"
#include "subject/account.h"
#include "transport/tls_names.h"

namespace martlet::config {

namespace {

// As in the reference, a server starts with a callout that no service can answer.
void WarnOfCallout(const Options& options, std::vector<std::string>& lines) {
  const AccessOptions& access = options.access;
  if (!access.auth_callout) return;
  const std::string& account = access.auth_callout->account;
  if (!account.empty() && account != subject::kGlobalAccountName &&
      account != options.system_account &&
      std::ranges::count(access.accounts, account, &AccountOptions::name) == 0) {
    lines.push_back("Authorization callout account " + base::GoQuote(account) + " not valid");
  }
  std::set<std::string> users = {access.user, options.websocket.user, options.mqtt.user};
  for (const UserOptions& user : access.users)
    users.insert(user.nkey.empty() ? user.name : user.nkey);
  for (const std::string& name : access.auth_callout->auth_users) {
    if (!name.empty() && users.contains(name)) continue;
    lines.push_back("Authorization callout user " + base::GoQuote(name) +
                    " not valid: there is no such user");
  }
}

}  // namespace

std::string CookieWarning(const WebsocketOptions& web) {
  const bool has_cookies = !web.user_cookie.empty() || !web.password_cookie.empty() ||
                           !web.token_cookie.empty() || !web.jwt_cookie.empty();
  if (!has_cookies || web.same_origin || !web.allowed_origins.empty()) return {};
  return "websocket login cookies count only for pages with the host and port of the WebSocket "
         "URL; "
         "list other pages in websocket.allowed_origins, such as [\"https://app.example.com\"]";
}

std::vector<std::string> Adjustments(const Options& options) {
  std::vector<std::string> lines;
  const auto range = [&lines](const std::string& key, int64_t value, int64_t low, int64_t high) {
    const int64_t used = std::clamp(value, low, high);
    if (used == value) return;
    lines.push_back(key + " " + std::to_string(value) + " is out of range, using " +
                    std::to_string(used));
  };
  using Limits = std::numeric_limits<int64_t>;
  const ClusterOptions& cluster = options.cluster;
  range("shards", options.shards, 0, OpenShardsMax(options));
  range("max_traced_msg_len", options.max_traced_msg_len, 0, Limits::max());
  range("cluster.pool_size", cluster.pool_size, Limits::min(), kRoutePoolMax);
  range("cluster.connect_retries", cluster.connect_retries, 0, Limits::max());
  range("gateway.connect_retries", options.gateway.connect_retries, 0, Limits::max());
  AddGatewayAdjustments(options, lines);
  AddSeedWarnings(options, lines);
  if (options.jetstream.enabled && cluster.port != 0 && options.server_name.empty()) {
    lines.emplace_back(
        "server_name is not set, so a new cluster does not replicate: one server holds all "
        "streams");
  }

  const auto unused = [&lines](bool is_unused, const std::string& key, const char* why) {
    if (is_unused) lines.push_back(key + " has no effect " + why);
  };
  const bool to_file = !options.log_file.empty();
  const bool to_remote = !options.remote_syslog.empty();
  unused(to_remote && to_file, "remote_syslog", "together with log_file");
  unused(options.syslog && to_file, "syslog", "together with log_file");
  unused(options.log_size_limit_bytes > 0 && !to_file, "log_size_limit", "without log_file");
  unused(options.log_files_max > 0 && options.log_size_limit_bytes <= 0, "log_max_num",
         "without log_size_limit");
  unused(!cluster.routes.empty() && cluster.port == 0, "cluster.routes", "without cluster.port");
  unused(!options.jetstream.store_dir.empty() && !options.jetstream.enabled, "store_dir",
         "while JetStream is off");
  unused(options.jetstream.cipher != StoreCipher::kChaCha && options.jetstream.key.empty(),
         "jetstream.cipher", "without a key: nothing is encrypted");
  const std::vector<AccountOptions>& accounts = options.access.accounts;
  unused(!options.jetstream.enabled && std::any_of(accounts.begin(), accounts.end(),
                                                   [](const AccountOptions& account) {
                                                     return account.jetstream.has_value();
                                                   }),
         "jetstream of an account", "while JetStream is off");
  const LeafOptions& leaf = options.leafnodes;
  unused(leaf.port == 0 && (!leaf.users.empty() || leaf.tls.enabled || !leaf.advertise.empty()),
         "authorization, tls or advertise of leafnodes", "without leafnodes.port");
  unused((cluster.port == 0 || !options.jetstream.enabled) &&
             std::ranges::any_of(leaf.remotes, &LeafRemoteOptions::migrate_leaders),
         "jetstream_cluster_migrate", "without JetStream in a cluster");
  unused(cluster.tls.connections_per_second > 0 || leaf.tls.connections_per_second > 0 ||
             options.websocket.tls.connections_per_second > 0 ||
             options.mqtt.tls.connections_per_second > 0 ||
             options.gateway.tls.connections_per_second > 0,
         "connection_rate_limit", "outside the top-level tls block");
  const AccessOptions& access = options.access;
  const bool has_operators = !access.operators.empty();
  unused(has_operators && (!access.user.empty() || !access.token.empty()), "authorization",
         "in operator mode: clients need a JWT");
  unused(has_operators && (!options.mqtt.user.empty() || !options.mqtt.token.empty()),
         "mqtt.authorization", "in operator mode: the password must be a JWT");
  unused(!has_operators && options.resolver.kind == ResolverOptions::Kind::kMemory, "resolver",
         "without operator or trusted_keys");
  unused(options.resolver.tls.enabled && options.resolver.kind != ResolverOptions::Kind::kUrl,
         "resolver_tls", "without a URL resolver");
  unused(
      options.ocsp_cache.preserve_revoked && !(options.ocsp_cache.enabled && UsesOcspPeer(options)),
      "ocsp_cache.preserve_revoked", "without ocsp_peer and a cache");
  WarnOfCallout(options, lines);
  if (std::string line = CookieWarning(options.websocket); !line.empty())
    lines.push_back(std::move(line));
  if ((cluster.tls.maps_to_user && cluster.user.empty()) ||
      (options.gateway.tls.maps_to_user && options.gateway.user.empty())) {
    lines.emplace_back("verify_and_map admits no server without authorization.user in its block");
  }
  unused(options.tls.insecure || options.websocket.tls.insecure || options.mqtt.tls.insecure ||
             leaf.tls.insecure,
         "insecure", "outside cluster.tls and remotes");
  for (const TlsOptions* tls : {&options.tls, &options.websocket.tls, &options.mqtt.tls,
                                &cluster.tls, &leaf.tls, &options.gateway.tls}) {
    for (const std::string& curve : tls->curve_preferences) {
      unused(transport::GroupList({curve}).empty(), "curve " + curve,
             "with this version of OpenSSL");
    }
  }
  return lines;
}

}  // namespace martlet::config
