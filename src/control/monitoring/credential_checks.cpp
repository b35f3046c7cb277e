#include "control/monitoring/credential_checks.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "cluster/authorization.h"
#include "cluster/route_url.h"
#include "transport/own_certificates.h"

namespace martlet::control {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;

// Empty: the server is not in its routes.
std::vector<std::string> OwnHosts(const cluster::Mesh& mesh, const std::vector<base::Url>& routes) {
  std::vector<std::string> hosts;
  for (const base::Url& route : routes) {
    if (!mesh.IsOwnRoute(route)) continue;
    for (const std::string& host : cluster::AcceptedHosts(route.hostname(), routes))
      hosts.push_back(host);
  }
  return hosts;
}

// Checking a hash would take too long for this thread.
bool RefusesOwnLogins(const cluster::Settings& settings) {
  if (settings.user.empty() || settings.maps_certificates || settings.checks_known_urls)
    return false;
  for (const base::Url& route : settings.routes) {
    if (route.user == settings.user &&
        (settings.password_is_hashed || cluster::IsPlainPassword(settings, route.password)))
      return false;
  }
  return !settings.routes.empty();
}

}  // namespace

std::vector<monitor::CertificateExpiry> CertificateExpiries(const session::Listeners& listeners,
                                                            int64_t now_ns) {
  std::vector<monitor::CertificateExpiry> all;
  const auto add = [&](std::string_view port, const session::TlsPointer& tls) {
    const int64_t seconds = tls == nullptr ? 0 : transport::FirstExpiry(*tls, now_ns / kSecondNs);
    if (seconds != 0)
      all.push_back({port, CertificateNanoseconds(seconds), seconds == tls->not_after()});
  };
  add("client", listeners.tls);
  add("websocket", listeners.websocket_tls);
  add("cluster", listeners.route_tls);
  add("gateway", listeners.gateway_tls);
  add("leafnodes", listeners.leaf_tls);
  add("mqtt", listeners.mqtt_tls);
  return all;
}

int64_t CertificateNanoseconds(int64_t seconds) {
  return std::clamp<int64_t>(seconds, 0, INT64_MAX / kSecondNs) * kSecondNs;
}

void DiagnoseRouteCredentials(const cluster::Mesh& mesh, const cluster::Settings& settings,
                              const session::TlsPointer& tls, int64_t now_ns,
                              std::vector<metrics::Diagnosis>& out) {
  const auto add = [&](const std::string& text, const std::string& fix) {
    out.push_back({"route_credentials", metrics::Diagnosis::Severity::kWarning,
                   "If the other servers have the same settings, no new route can open, as after a "
                   "restart: " +
                       text + ".",
                   fix});
  };
  if (RefusesOwnLogins(settings)) {
    add("no URL in cluster.routes has the login of cluster.authorization",
        "Correct the URLs and reload.");
  }
  if (tls == nullptr) return;
  const std::string error =
      transport::OwnCertificateError(*tls, OwnHosts(mesh, settings.routes), now_ns / kSecondNs);
  if (error.empty()) return;
  add("cluster.tls refuses its own certificate with " + error,
      "It must be valid now, and needs serverAuth and clientAuth, this server's host in "
      "cluster.routes, and an authority in ca_file. Correct it and reload.");
}

}  // namespace martlet::control
