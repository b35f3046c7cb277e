// Addresses of servers, in the form of route URLs and INFO.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/url.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// "host:port", with brackets around IPv6. Source: Go's net.JoinHostPort.
std::string JoinHostPort(std::string_view host, int64_t port);

/// "nats-route://host:port/"
std::string RouteUrl(std::string_view host, int64_t port);

/// Whether both are the same address with the same user. Source: reference urlsAreEqual.
bool SameUrl(const base::Url& a, const base::Url& b);

/// Whether `url` is one of the addresses that `info` has for its server. The user is ignored.
bool LeadsTo(const base::Url& url, const proto::RouteInfo& info);

/// The certificate of a dialed server must be valid for one of these. Gossip tells addresses, but
/// certificates are often valid for names only: then the first name in `routes` counts. The
/// reference tries that name, and the address after a mismatch.
std::vector<std::string> AcceptedHosts(const std::string& dialed,
                                       const std::vector<base::Url>& routes);

}  // namespace martlet::cluster
