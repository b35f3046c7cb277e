// INFO and CONNECT of this server for its peers.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/url.h"
#include "cluster/compression.h"
#include "cluster/events.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// Whether compression can be negotiated.
bool WantsCompression(const Settings& settings);

/// Members that only some INFO lines have.
struct InfoExtras {
  std::string account;
  std::string_view compression;
  int64_t slot = 0;
  int64_t gossip_mode = proto::kGossipDefault;
  bool lame_duck = false;
  bool configured = false;  // the route is in this server's configuration
  bool apart = false;
  bool hides_leaf_port = false;
};

/// Returns the INFO line. For peers that already know this server, `extras` contains at most
/// `lame_duck`. Source: reference generateRouteInitialInfoJSON.
std::string OwnInfo(const Settings& settings, const InfoExtras& extras);
/// Returns the CONNECT line, with user and password of `url`.
std::string OwnConnect(const Settings& settings, const base::Url& url);

/// Returns the password for servers known by gossip, which have the same user as this one. If the
/// configuration has only a hash, a configured route may contain the password. If none does, the
/// other servers refuse this one, as in the reference. Borrowed from `settings`.
const std::string& PasswordToSend(const Settings& settings);
/// Returns `url` with this server's user and password if the server of `info` requires them.
base::Url WithOwnUser(const Settings& settings, base::Url url, const proto::RouteInfo& info);

}  // namespace martlet::cluster
