#include "config/gateway_rules.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include "base/go_text.h"
#include "base/url.h"
#include "config/show.h"

namespace martlet::config {
namespace {

std::string CheckRemoteGateways(const std::vector<RemoteGatewayOptions>& remotes) {
  std::set<std::string_view> names;
  for (const RemoteGatewayOptions& remote : remotes) {
    if (remote.name.empty()) {
      return "gateway in the list " + std::to_string(names.size()) + " has no name";
    }
    const std::string about = "gateway " + base::GoQuote(remote.name);
    if (remote.urls.empty()) return about + " has no URL";
    // Only an embedding program gets past the reader with these two.
    if (!names.insert(remote.name).second) return about + " is in the list twice";
    for (const std::string& url : remote.urls) {
      // The URL is not quoted, because it may contain a password.
      if (!base::ParseUrl(url)) return about + " needs URLs like nats://host:7222";
    }
  }
  return {};
}

std::string GatewayTlsText(const TlsOptions& tls) {
  if (!tls.enabled) return show::Text(tls);
  return show::Text(tls) + " timeout=" + show::Text(tls.timeout) +
         " insecure=" + show::Text(tls.insecure);
}

// The lines of show::GatewayRemotes(), by the quoted name in front of their tab.
std::map<std::string_view, std::string_view> RemoteGatewaysOf(std::string_view text) {
  std::map<std::string_view, std::string_view> remotes;
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    remotes.emplace(line.substr(0, line.find('\t')), line);
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
  return remotes;
}

}  // namespace

// Source: reference validateLeafNode, validateGatewayOptions and validateCluster.
std::string CheckGateway(const Config& config) {
  const Options& options = config.options;
  const GatewayOptions& gateway = options.gateway;
  if (gateway.name.empty() && gateway.port == 0) return {};
  // In a file the default account does not count. An embedding program cannot tell it apart.
  const bool is_unnamed = !config.digest.empty() && config.system_account.empty();
  if (options.leafnodes.port != 0 && (is_unnamed || options.system_account.empty())) {
    return "leaf nodes and gateways (both being defined) require a system account to also be "
           "configured";
  }
  if (options.jetstream.scope == JetStreamScope::kSupercluster && options.system_account.empty())
    return "jetstream.scope supercluster needs a system account";
  if (gateway.name.empty()) return "gateway has no name";
  if (gateway.name.find(' ') != std::string::npos) return "gateway name cannot contain spaces";
  if (gateway.name == "_") return "cluster name is reserved";
  if (gateway.port == 0) {
    return "gateway " + base::GoQuote(gateway.name) +
           " has no port specified (select -1 for random port)";
  }
  if (std::string wrong = CheckRemoteGateways(gateway.remotes); !wrong.empty()) return wrong;
  if (!options.cluster.name.empty() && options.cluster.name != gateway.name) {
    return "cluster name conflicts between cluster and gateway definitions";
  }
  if (gateway.user.empty() && !gateway.password.empty()) return "gateway: a password needs a user";
  if (gateway.ping_interval.count() < 0 || gateway.ping_max < 0 ||
      gateway.write_deadline.count() < 0) {
    return "gateway: ping_interval, ping_max and write_deadline cannot be negative";
  }
  return {};
}

void AddGatewayAdjustments(const Options& options, std::vector<std::string>& lines) {
  const GatewayOptions& gateway = options.gateway;
  const JetStreamScope scope = options.jetstream.scope;
  if (gateway.port == 0 && scope == JetStreamScope::kSupercluster)
    lines.emplace_back("jetstream.scope has no effect without a gateway");
  if (gateway.port == 0) return;
  bool insecure = gateway.tls.insecure;
  for (const RemoteGatewayOptions& remote : gateway.remotes) insecure |= remote.tls.insecure;
  if (insecure) {
    lines.emplace_back(
        "TLS certificate chain and hostname of solicited gateways will not be verified. DO NOT USE "
        "IN PRODUCTION!");
  }
  if (!options.jetstream.enabled || scope != JetStreamScope::kDefault) return;
  lines.push_back(
      "JetStream is one per cluster here, not one for the supercluster: other clusters reach it "
      "with the domain " +
      base::GoQuote(gateway.name) +
      ", and may have other streams of the same names. Set jetstream.scope to supercluster for one "
      "set of names as in nats-server, or to cluster to keep this (docs/gateways-jetstream.md)");
}

namespace show {

std::string GatewayAuthorization(const Options& options) {
  const GatewayOptions& gateway = options.gateway;
  return gateway.user + " " + Secret(gateway.password) + Secret(gateway.alternate_password) + " " +
         Text(gateway.auth_timeout);
}

std::string GatewayRemotes(const Options& options) {
  std::set<std::string> remotes;  // their order does not matter
  for (const RemoteGatewayOptions& remote : options.gateway.remotes) {
    std::string tls = GatewayTlsText(remote.tls);
    std::ranges::replace(tls, '\n', ' ');
    remotes.insert(base::GoQuote(remote.name) + "\t" + Urls(remote.urls) +
                   (remote.tls.enabled ? " tls=" + tls : ""));
  }
  std::string text;
  for (const std::string& remote : remotes) text += (text.empty() ? "" : "\n") + remote;
  return text;
}

std::string GatewaysEnabled(const Options& options) {
  return options.gateway.port != 0 ? "enabled" : "disabled";
}

std::string GatewayTls(const Options& options) { return GatewayTlsText(options.gateway.tls); }

std::string GatewayWriteTimeout(const Options& options) {
  return options.gateway.close_at_write_deadline ? "close" : "retry";
}

}  // namespace show

std::string GatewayBlockRefusal(const std::string& /*before*/, const std::string& after) {
  return std::string("Gateway: ") + (after == "enabled" ? "adding" : "removing") +
         " the block needs a restart";
}

std::string GatewayTlsRefusal(const std::string& before, const std::string& after) {
  if (before.starts_with("enabled") == after.starts_with("enabled")) return {};
  return "Gateway: turning tls on or off needs a restart";
}

std::vector<std::string> GatewayReloadLines(const Change& change) {
  std::vector<std::string> lines;
  if (change.key != "gateway.gateways") return lines;
  const auto say = [&lines](std::string_view name, const char* what) {
    lines.push_back("Reloaded: Gateway " + std::string(name) + " " + what);
  };
  auto added = RemoteGatewaysOf(change.after);
  for (const auto& [name, before] : RemoteGatewaysOf(change.before)) {
    const auto after = added.find(name);
    if (after == added.end()) {
      say(name, "removed");
      continue;
    }
    if (after->second != before) say(name, "changed");
    added.erase(after);
  }
  for (const auto& [name, line] : added) say(name, "added");
  return lines;
}

}  // namespace martlet::config
