// The keys of the block cluster.
#include "config/config.h"
#include "config/keys.h"
#include "config/reading.h"
#include "config/show.h"

namespace martlet::config {
namespace {

constexpr nanoseconds kRoutePingIntervalMax = std::chrono::seconds(30);
constexpr std::string_view kReservedName = "_";  // what a leaf node without a cluster sends

void ReadClusterAuthorization(const Entry& entry, Cluster& cluster) {
  Authorization auth;
  if (!ReadSingleUser(entry, "Cluster", auth)) return;
  if (auth.proxy_required) entry.Needs("trusted proxies between servers");
  cluster.user = auth.user;
  cluster.password = auth.password;
  cluster.alternate_password = auth.alternate_password;
  cluster.auth_timeout_seconds = auth.timeout_seconds;
  if (!auth.default_permissions) return;
  if (const std::string wrong = CheckClusterPermissions(*auth.default_permissions);
      !wrong.empty()) {
    return entry.Error(wrong);
  }
  entry.WarnOfUse("setting \"permissions\" within cluster authorization block is deprecated");
  if (!cluster.permissions) cluster.permissions = auth.default_permissions;
}

void ReadClusterPermissions(const Entry& entry, Cluster& cluster) {
  Permissions permissions;
  if (!ReadPermissions(entry, permissions)) return;
  if (permissions.response) {
    return entry.Error("Cluster permissions do not support dynamic responses");
  }
  if (const std::string wrong = CheckClusterPermissions(permissions); !wrong.empty()) {
    return entry.Error(wrong);
  }
  cluster.permissions = std::move(permissions);
}

void ReadClusterTls(const Entry& entry, Cluster& cluster) {
  Tls tls;
  if (ReadTls(entry, false, tls)) cluster.tls = std::move(tls);
}

void ReadRoutePingInterval(const Entry& entry, Cluster& cluster) {
  const std::optional<nanoseconds> interval = entry.Duration("ping_interval");
  if (!interval) return;
  cluster.ping_interval = *interval;
  if (*interval > kRoutePingIntervalMax) {
    entry.reading.problems.Warn(entry.value.where,
                                "Cluster 'ping_interval' will reset to 30s which is the max for "
                                "routes");
  }
}

// clang-format off
constexpr Key<Cluster> kClusterKeys[] = {
    {{"name"}, "string", "random", kHot,
     [](const Entry& entry, Cluster& cluster) { ReadNameOf(entry, "cluster", cluster.name); },
     "Name of the cluster, without spaces"},
    {{"listen"}, "host:port or port", "", kRestart, &ReadListen<&Cluster::listen>,
     "Address for routes; sets host and port"},
    {{"host", "net"}, "string", "0.0.0.0", kRestart, &ReadHost<&Cluster::listen>,
     "Address for routes",
     {250, "cluster host", &show::ClusterHost}},
    {{"port"}, "integer", "0", kRestart, &ReadPort<&Cluster::listen>,
     "Port for routes; -1: any free one",
     {260, "cluster port", &show::ClusterPort}},
    {{"authorization"}, "map", "", kHot, &ReadClusterAuthorization,
     "User, password and timeout for routes"},
    {{"permissions"}, "map", "", kHot, &ReadClusterPermissions,
     "import and export: subjects that may cross the routes"},
    {{"routes"}, "array of URLs", "", kHot,
     [](const Entry& entry, Cluster& cluster) {
       if (auto routes = ReadUrls(entry, "route")) cluster.routes = *std::move(routes);
     },
     "Servers to connect to",
     {290, "Routes", &show::ClusterRoutes, "cluster routes"}},
    {{"tls"}, "map", "", kHot, &ReadClusterTls, "TLS for routes"},
    {{"advertise", "cluster_advertise"}, "host:port", "", kHot, &Read<&Cluster::advertise>,
     "Address announced to other servers"},
    {{"no_advertise"}, "boolean", "false", kHot, &Read<&Cluster::no_advertise>,
     "Do not tell clients about other servers"},
    {{"connect_retries"}, "integer", "0", kHot, &Read<&Cluster::connect_retries>,
     "Extra attempts to connect to a server known only through gossip"},
    {{"connect_backoff"}, "boolean", "false", kHot, &Read<&Cluster::connect_backoff>,
     "Increase the pause after each attempt"},
    {{"pool_size"}, "integer, up to 512", "3", kHot, &Read<&Cluster::pool_size>,
     "Connections to each server; -1: one"},
    {{"accounts"}, "string or array", "", kHot,
     [](const Entry& entry, Cluster& cluster) {
       cluster.pinned_accounts = entry.Strings("accounts");
     },
     "Accounts with a connection of their own"},
    {{"compression"}, "boolean, string or map", "accept", kHot,
     [](const Entry& entry, Cluster& cluster) {
       ReadCompression(entry, "s2_fast", cluster.compression);
     },
     "Compression of routes"},
    {{"ping_interval"}, "duration, at most 30s", "as for clients, up to 30s", kHot,
     &ReadRoutePingInterval,
     "Time between PINGs on an idle route"},
    {{"ping_max"}, "integer", "as for clients", kHot, &Read<&Cluster::ping_max>,
     "Unanswered PINGs before the route is closed as stale"},
    {{"write_deadline"}, "duration", "as for clients", kHot,
     &ReadDuration<&Cluster::write_deadline>,
     "Time a send may take"},
    {{"write_timeout"}, "default, close or retry", "retry", kHot,
     &ReadWriteTimeoutOf<&Cluster::write_timeout>, "Action at the write deadline"},
    {{"accept_after_mesh"}, "duration", "", kRestart, &ReadDuration<&Cluster::accept_after_mesh>,
     "Accept clients only when all configured routes are up, or after this time (Martlet only)",
     {270, "AcceptAfterMesh", &show::ClusterAwaitsMesh}},
    {{"allow_unlisted"}, "boolean", "false", kHot, &Read<&Cluster::allow_unlisted>,
     "Admit any server to a port without a login, although clients need logins (Martlet only)"},
};
// clang-format on

// What the server is started with: defaults in the place of what the file does not say.
ClusterOptions OptionsOf(const Cluster& cluster) {
  ClusterOptions options;
  options.name = cluster.name;
  if (!cluster.listen.host.empty()) options.host = cluster.listen.host;
  options.port = static_cast<int>(cluster.listen.port);
  for (const base::Url& route : cluster.routes) options.routes.push_back(route.String());
  options.advertise = cluster.advertise;
  options.no_advertise = cluster.no_advertise;
  options.allow_unlisted = cluster.allow_unlisted;
  options.connect_retries = cluster.connect_retries;
  options.connect_backoff = cluster.connect_backoff;
  options.user = cluster.user;
  options.password = cluster.password;
  options.alternate_password = cluster.alternate_password;
  options.tls = TlsBetweenServers(cluster.tls);
  if (cluster.auth_timeout_seconds > 0) {
    options.auth_timeout = DurationOf(cluster.auth_timeout_seconds);
  } else if (options.tls.enabled) {
    options.auth_timeout = options.tls.timeout + std::chrono::seconds(1);
  }
  if (cluster.permissions) {
    options.import = RulesOf(cluster.permissions->publish);
    options.exports = RulesOf(cluster.permissions->subscribe);
  }
  if (cluster.pool_size != 0) options.pool_size = cluster.pool_size;
  options.pinned_accounts = cluster.pinned_accounts;
  if (!cluster.compression.mode.empty())
    options.compression = CompressionName(cluster.compression.mode, "s2_fast");
  options.rtt_thresholds = cluster.compression.rtt_thresholds;
  options.ping_interval = cluster.ping_interval;
  options.ping_max = cluster.ping_max;
  options.write_deadline = cluster.write_deadline;
  options.close_at_write_deadline = cluster.write_timeout == "close";
  options.accept_after_mesh = cluster.accept_after_mesh;
  return options;
}

}  // namespace

void ReadNameOf(const Entry& entry, std::string_view kind, std::string& out) {
  const std::string* name = entry.String();
  if (name == nullptr) return;
  if (name->find(' ') != name->npos) {
    entry.Error(std::string(kind) + " name cannot contain spaces");
  } else if (*name == kReservedName) {
    entry.Error("cluster name is reserved");
  } else {
    out = *name;
  }
}

bool ReadSingleUser(const Entry& entry, const std::string& block, Authorization& auth) {
  if (!ReadAuthorization(entry, auth)) return false;
  // Users with nkeys count, too, where there is a list at all.
  if (auth.users) {
    entry.Error(block + " authorization does not allow multiple users");
  } else if (!auth.token.empty()) {
    entry.Error(block + " authorization does not support tokens");
  } else if (auth.callout) {
    entry.Error(block + " authorization does not support callouts");
  } else {
    return true;
  }
  return false;
}

std::span<const Key<Cluster>> ClusterKeys() { return kClusterKeys; }

void ReadCluster(const Entry& entry, Config& config) {
  const Map* map = entry.value.map();
  if (map == nullptr) {
    return entry.Error("Expected map to define cluster, got " +
                       std::string(entry.value.type_name()));
  }
  config.cluster.given = true;
  ReadBlock<Cluster>(kClusterKeys, *map, config.cluster, entry.reading);
  config.options.cluster = OptionsOf(config.cluster);
}

}  // namespace martlet::config
