#include "cluster/route_url.h"

#include <algorithm>
#include <optional>
#include <tuple>

#include "base/net_address.h"

namespace martlet::cluster {
namespace {

bool SameIgnoringCase(const std::string& a, const std::string& b) {
  return std::equal(a.begin(), a.end(), b.begin(), b.end(), [](char x, char y) {
    const auto lower = [](char c) { return c >= 'A' && c <= 'Z' ? c + ('a' - 'A') : +c; };
    return lower(x) == lower(y);
  });
}

}  // namespace

std::string JoinHostPort(std::string_view host, int64_t port) {
  const bool ipv6 = host.find(':') != host.npos;
  std::string text;
  if (ipv6) text += '[';
  text += host;
  if (ipv6) text += ']';
  return text + ":" + std::to_string(port);
}

std::string RouteUrl(std::string_view host, int64_t port) {
  return "nats-route://" + JoinHostPort(host, port) + "/";
}

bool SameUrl(const base::Url& a, const base::Url& b) {
  const auto parts = [](const base::Url& url) {
    return std::tie(url.scheme, url.has_user, url.has_password, url.user, url.password, url.host,
                    url.path, url.opaque, url.query, url.fragment);
  };
  return parts(a) == parts(b);
}

bool LeadsTo(const base::Url& url, const proto::RouteInfo& info) {
  const std::string one = JoinHostPort(info.host, info.port);
  std::string two = one;
  if (const auto told = base::ParseUrl(info.ip)) two = JoinHostPort(told->hostname(), info.port);
  return SameIgnoringCase(url.host, one) || SameIgnoringCase(url.host, two);
}

std::vector<std::string> AcceptedHosts(const std::string& dialed,
                                       const std::vector<base::Url>& routes) {
  if (!base::IsIpAddress(dialed)) return {dialed};
  for (const base::Url& route : routes) {
    if (!base::IsIpAddress(route.hostname())) return {route.hostname(), dialed};
  }
  return {dialed};
}

}  // namespace martlet::cluster
