#include "config/server_ports.h"

#include <algorithm>
#include <optional>

#include "base/net_address.h"
#include "base/url.h"

namespace martlet::config {
namespace {

std::string BlockOf(ServerPort port) { return port == ServerPort::kRoutes ? "cluster" : "gateway"; }

// One account with a login is enough, since a server reaches all accounts.
bool ClientsNeedLogins(const Options& options) {
  const AccessOptions& access = options.access;
  const auto is_for_all = [&](const UserOptions& user) {
    return !access.no_auth_user.empty() &&
           (user.name == access.no_auth_user || user.nkey == access.no_auth_user);
  };
  return !access.user.empty() || !access.token.empty() || !access.operators.empty() ||
         access.auth_callout.has_value() || !std::ranges::all_of(access.users, is_for_all) ||
         (options.tls.enabled && options.tls.verify);
}

// Without any of these, each certificate of a public authority passes.
bool ChoosesPeers(const TlsOptions& tls) {
  return tls.enabled && tls.verify &&
         (!tls.ca_file.empty() || !tls.pinned_certs.empty() || tls.maps_to_user ||
          tls.checks_known_urls);
}

// `Block` is ClusterOptions or GatewayOptions. A user name alone is no secret.
template <class Block>
bool AsksForNothing(const Block& block) {
  return block.port != 0 && block.password.empty() && !ChoosesPeers(block.tls) &&
         !block.allow_unlisted;
}

}  // namespace

bool IsGuarded(ServerPort port, const Options& options) {
  return (port == ServerPort::kRoutes ? AsksForNothing(options.cluster)
                                      : AsksForNothing(options.gateway)) &&
         ClientsNeedLogins(options);
}

std::vector<std::string> ListedHosts(ServerPort port, const Options& options) {
  std::vector<std::string> hosts;
  const auto add = [&](const std::vector<std::string>& urls) {
    for (const std::string& text : urls) {
      if (const auto url = base::ParseUrl(base::WithScheme(text))) hosts.push_back(url->hostname());
    }
  };
  if (port == ServerPort::kRoutes) {
    add(options.cluster.routes);
    return hosts;
  }
  for (const RemoteGatewayOptions& remote : options.gateway.remotes) {
    if (remote.name != options.gateway.name) add(remote.urls);
  }
  return hosts;
}

std::string CureOf(ServerPort port) {
  const std::string block = BlockOf(port);
  return "Give all servers a login in " + block + ".authorization, or list them all in " + block +
         (port == ServerPort::kRoutes ? ".routes" : ".gateways") + ", or set " + block +
         ".allow_unlisted: true to admit anybody";
}

std::string RefusalOf(ServerPort port, const std::string& address) {
  return "Refused the server at " + address + ", which is neither listed nor announced: clients " +
         "need logins, but the " + BlockOf(port) + " port has none. " + CureOf(port);
}

void AddSeedWarnings(const Options& options, std::vector<std::string>& lines) {
  // The only route is that of a seed to itself, or that of a member to its seed.
  const auto warn = [&](ServerPort port, const std::string& host, size_t listed_max) {
    if (!IsGuarded(port, options) || base::IsLoopback(host) || host == "localhost" ||
        ListedHosts(port, options).size() > listed_max) {
      return;
    }
    lines.push_back("clients need logins, but the " + BlockOf(port) +
                    " port has none, so it admits a server on another host only if that is listed "
                    "or announced. " +
                    CureOf(port));
  };
  warn(ServerPort::kRoutes, options.cluster.host, 1);
  warn(ServerPort::kGateways, options.gateway.host, 0);
}

}  // namespace martlet::config
