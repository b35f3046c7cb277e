// The keys of the block gateway.
#include "base/go_text.h"
#include "config/config.h"
#include "config/gateway_rules.h"
#include "config/keys.h"
#include "config/reading.h"
#include "config/show.h"

namespace martlet::config {
namespace {

// A timeout of zero stands for "not given" until ReadGateway() has seen the whole block.
void ReadRemoteGatewayTls(const Entry& entry, RemoteGatewayOptions& remote) {
  Tls tls;
  if (!ReadTls(entry, false, tls)) return;
  remote.tls = TlsOf(tls);
  if (tls.timeout_seconds <= 0) remote.tls.timeout = {};
  if (tls.verify_and_map || tls.check_known_urls) {
    entry.Ignored("checks logins by certificate only directly in the block gateway");
  }
}

// clang-format off
constexpr Key<RemoteGatewayOptions> kRemoteGatewayKeys[] = {
    {{"name"}, "string", "", kHot, &Read<&RemoteGatewayOptions::name>,
     "Name of the other cluster; an element for this cluster is not dialled"},
    {{"url"}, "URL", "", kHot,
     [](const Entry& entry, RemoteGatewayOptions& remote) {
       const std::string* text = entry.String();
       if (text == nullptr) return;
       if (const auto url = ReadUrl(entry, *text, "gateway")) remote.urls.push_back(url->String());
     },
     "Address of one of its servers, with user and password if they differ from ours"},
    {{"urls"}, "array of URLs", "", kHot,
     [](const Entry& entry, RemoteGatewayOptions& remote) {
       const auto urls = ReadUrls(entry, "gateway");
       if (!urls) return;
       for (const base::Url& url : *urls) remote.urls.push_back(url.String());
     },
     "Addresses of several of its servers"},
    {{"tls"}, "map", "", kHot, &ReadRemoteGatewayTls,
     "TLS for connections to it, instead of gateway.tls"},
};
// clang-format on

void ReadRemoteGateways(const Entry& entry, GatewayOptions& gateway) {
  const Array* list = entry.value.array();
  if (list == nullptr) {
    return entry.Error("Expected gateways field to be an array, got " + TypeOf(entry));
  }
  for (const Value& element : *list) {
    const Entry one{entry.key, element, entry.reading};
    const Map* map = element.map();
    if (map == nullptr) {
      // The reference prints the value, which may be a URL with a password.
      one.Error("Expected gateway entry to be a map/struct, got " + TypeOf(one));
      continue;
    }
    RemoteGatewayOptions remote;
    ReadBlock<RemoteGatewayOptions>(kRemoteGatewayKeys, *map, remote, entry.reading);
    // As in the reference, the last one with a name counts.
    const auto is_replaced = [&remote](const RemoteGatewayOptions& earlier) {
      return !earlier.name.empty() && !earlier.urls.empty() && earlier.name == remote.name;
    };
    if (std::erase_if(gateway.remotes, is_replaced) != 0) {
      one.Ignored("has " + base::GoQuote(remote.name) + " twice; only the last one is used");
    }
    gateway.remotes.push_back(std::move(remote));
  }
}

void ReadGatewayListen(const Entry& entry, GatewayOptions& gateway) {
  const std::optional<Listen> listen = entry.HostAndPort();
  if (!listen) return;
  gateway.host = listen->host;
  gateway.port = static_cast<int>(listen->port);
}

void ReadGatewayAuthorization(const Entry& entry, GatewayOptions& gateway) {
  Authorization auth;
  if (!ReadSingleUser(entry, "Gateway", auth)) return;
  if (auth.proxy_required) entry.Needs("trusted proxies between servers");
  if (auth.default_permissions) entry.Ignored("has permissions, which do not apply to gateways");
  gateway.user = auth.user;
  gateway.password = auth.password;
  gateway.alternate_password = auth.alternate_password;
  gateway.auth_timeout = DurationOf(auth.timeout_seconds);
}

void ReadGatewayPingInterval(const Entry& entry, GatewayOptions& gateway) {
  ReadDuration<&GatewayOptions::ping_interval>(entry, gateway);
  if (gateway.ping_interval <= std::chrono::seconds(15)) return;
  entry.reading.problems.Warn(
      entry.value.where, "Gateway 'ping_interval' will reset to 15s which is the max for gateways");
}

template <auto kMember>
constexpr Setting GatewaySetting(std::string_view option = "Gateway") {
  return {kGatewayOrder, option, &show::In<&Options::gateway, kMember>};
}

// clang-format off
constexpr Key<GatewayOptions> kGatewayKeys[] = {
    {{"name"}, "string", "", kRestart,
     [](const Entry& entry, GatewayOptions& gateway) { ReadNameOf(entry, "gateway", gateway.name); },
     "Name of this cluster; cluster.name defaults to it, and must not differ",
     GatewaySetting<&GatewayOptions::name>("Gateway name")},
    {{"listen"}, "host:port or port", "", kRestart, &ReadGatewayListen,
     "Address for gateways; sets host and port"},
    {{"host", "net"}, "string", "0.0.0.0", kRestart, &Read<&GatewayOptions::host>,
     "Address for gateways", GatewaySetting<&GatewayOptions::host>("Gateway host")},
    {{"port"}, "integer", "0", kRestart, &Read<&GatewayOptions::port>,
     "Port for gateways; -1: any free one", GatewaySetting<&GatewayOptions::port>("Gateway port")},
    {{"gateways"}, "array of maps", "", kHot, &ReadRemoteGateways, "Clusters to connect to",
     {kGatewayOrder, "Gateway", &show::GatewayRemotes, ""}},
    {{"authorization"}, "map", "", kHot, &ReadGatewayAuthorization,
     "User, password and timeout for gateways, in both directions",
     {.order = kGatewayOrder, .option = "Gateway", .text = &show::GatewayAuthorization,
      .line = "Gateway authorization", .secret = true}},
    {{"tls"}, "map", "", kHot,
     [](const Entry& entry, GatewayOptions& gateway) {
       Tls tls;
       if (ReadTls(entry, false, tls)) gateway.tls = TlsBetweenServers(tls);
     },
     "TLS for gateways; a reload cannot turn it on or off",
     {.order = kGatewayOrder, .option = "Gateway", .text = &show::GatewayTls,
      .line = "Gateway TLS", .refusal = &GatewayTlsRefusal}},
    {{"advertise"}, "host:port", "", kHot, &Read<&GatewayOptions::advertise>,
     "Address announced to other clusters", GatewaySetting<&GatewayOptions::advertise>()},
    {{"reject_unknown_cluster", "reject_unknown"}, "boolean", "false", kHot,
     &Read<&GatewayOptions::reject_unknown>, "Refuse clusters that are not in gateways",
     GatewaySetting<&GatewayOptions::reject_unknown>()},
    {{"connect_retries"}, "integer", "0", kHot, &Read<&GatewayOptions::connect_retries>,
     "Extra attempts to connect to a cluster known only through gossip",
     GatewaySetting<&GatewayOptions::connect_retries>()},
    {{"connect_backoff"}, "boolean", "false", kHot, &Read<&GatewayOptions::connect_backoff>,
     "Increase the pause after each attempt", GatewaySetting<&GatewayOptions::connect_backoff>()},
    {{"ping_interval"}, "duration, at most 15s", "as for clients, up to 15s", kHot,
     &ReadGatewayPingInterval, "Time between PINGs on an idle link",
     GatewaySetting<&GatewayOptions::ping_interval>()},
    {{"ping_max"}, "integer", "as for clients", kHot, &Read<&GatewayOptions::ping_max>,
     "Unanswered PINGs before the link is closed as stale",
     GatewaySetting<&GatewayOptions::ping_max>()},
    {{"write_deadline"}, "duration", "as for clients", kHot,
     &ReadDuration<&GatewayOptions::write_deadline>, "Time a send may take",
     GatewaySetting<&GatewayOptions::write_deadline>()},
    {{"write_timeout"}, "default, close or retry", "retry", kHot,
     [](const Entry& entry, GatewayOptions& gateway) {
       std::string action;
       ReadWriteTimeout(entry, action);
       gateway.close_at_write_deadline = action == "close";
     },
     "Action at the write deadline", {kGatewayOrder, "Gateway", &show::GatewayWriteTimeout}},
    {{"allow_unlisted"}, "boolean", "false", kHot, &Read<&GatewayOptions::allow_unlisted>,
     "Admit any server to a port without a login, although clients need logins (Martlet only)",
     GatewaySetting<&GatewayOptions::allow_unlisted>()},
};
// clang-format on

}  // namespace

std::span<const Key<GatewayOptions>> GatewayKeys() { return kGatewayKeys; }

void AppendGatewayKeys(std::vector<KeyInfo>& out) {
  AppendKeys("gateway", GatewayKeys(), out);
  AppendKeys<RemoteGatewayOptions>("gateway.gateways", kRemoteGatewayKeys, out);
}

void ReadGateway(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) return entry.Error("Expected gateway to be a map, got " + TypeOf(entry));
  const size_t needs = config.needs.size();
  const GatewayOptions defaults;
  GatewayOptions gateway;
  gateway.auth_timeout = {};
  ReadBlock<GatewayOptions>(kGatewayKeys, *map, gateway, entry.reading);
  // Without both the reference has no gateway, whatever else stands there.
  if (gateway.name.empty() && gateway.port == 0) {
    entry.BlockNeeds({}, false, needs);
    if (!map->empty()) entry.Ignored("has no effect without a name and a port");
    return;
  }
  if (gateway.host.empty()) gateway.host = defaults.host;
  if (gateway.auth_timeout.count() <= 0) {
    gateway.auth_timeout =
        gateway.tls.enabled ? gateway.tls.timeout + std::chrono::seconds(1) : defaults.auth_timeout;
  }
  for (RemoteGatewayOptions& remote : gateway.remotes) {
    if (remote.tls.timeout.count() == 0) remote.tls.timeout = gateway.tls.timeout;
  }
  config.options.gateway = std::move(gateway);
}

}  // namespace martlet::config
