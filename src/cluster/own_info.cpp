#include "cluster/own_info.h"

#include <utility>

#include <martlet/version.h>

#include "cluster/route_url.h"

namespace martlet::cluster {

bool WantsCompression(const Settings& settings) {
  return settings.compression.mode != CompressionMode::kOff &&
         settings.compression.mode != CompressionMode::kNotSupported;
}

std::string OwnInfo(const Settings& settings, const InfoExtras& extras) {
  proto::RouteInfo info;
  info.server_id = settings.server_id;
  info.server_name = settings.server_name;
  info.version = settings.version;
  info.proto = proto::kTracingProto;
  info.go = settings.go;
  info.headers = settings.headers;
  info.auth_required = !settings.user.empty();
  info.max_payload = settings.max_payload;
  info.jetstream = settings.jetstream;
  info.cluster = settings.name;
  info.cluster_dynamic = settings.name_dynamic;
  if (settings.advertise_host.empty()) {
    info.host = settings.host;
    info.port = settings.port;
  } else {
    info.host = settings.advertise_host;
    info.port = settings.advertise_port != 0 ? settings.advertise_port : settings.port;
    info.ip = RouteUrl(info.host, info.port);
  }
  info.tls_required = info.tls_verify = settings.tls;
  if (!settings.no_advertise) {
    info.connect_urls = settings.client_urls;
    info.ws_connect_urls = settings.websocket_urls;
  }
  if (!settings.leaf_url.empty() && !extras.hides_leaf_port)
    info.leafnode_urls = {settings.leaf_url};
  info.gateway_url = settings.gateway_url;
  info.lnoc = info.lnocu = info.ln = true;
  info.import = settings.import;
  info.exports = settings.exports;
  if (settings.pool_size >= 1) info.route_pool_size = settings.pool_size;
  info.route_account = extras.account;
  info.route_pool_idx = extras.slot;
  info.compression = extras.compression;
  info.gossip_mode = extras.gossip_mode;
  info.ldm = extras.lame_duck;
  info.martlet_checks = proto::kMartletChecks;
  info.martlet_version = kVersion;
  info.martlet_groups = true;
  info.martlet_configured = extras.configured;
  info.martlet_supercluster = settings.shares_streams;
  info.martlet_apart = extras.apart;
  info.martlet_store = settings.streams.enabled ? proto::kStorePresent : proto::kStoreAbsent;
  std::string line;
  proto::WriteRouteInfo(info, line);
  return line;
}

std::string OwnConnect(const Settings& settings, const base::Url& url) {
  proto::RouteConnect connect;
  connect.user = url.user;
  connect.pass = url.password;
  connect.tls_required = settings.tls;
  connect.headers = settings.headers;
  connect.name = settings.server_id;
  connect.cluster = settings.name;
  connect.cluster_dynamic = settings.name_dynamic;
  connect.lnoc = connect.ln = true;
  std::string line;
  proto::WriteRouteConnect(connect, line);
  return line;
}

const std::string& PasswordToSend(const Settings& settings) {
  if (settings.password_is_hashed) {
    for (const base::Url& route : settings.routes) {
      if (route.has_password && route.user == settings.user) return route.password;
    }
  }
  return settings.password;
}

base::Url WithOwnUser(const Settings& settings, base::Url url, const proto::RouteInfo& info) {
  if (!info.auth_required) return url;
  url.has_user = url.has_password = true;
  url.user = settings.user;
  url.password = PasswordToSend(settings);
  return url;
}

}  // namespace martlet::cluster
