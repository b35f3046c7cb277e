#include "control/monitoring/credential_checks.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "cluster/route_url.h"
#include "preflight/route_credentials.h"
#include "transport/own_certificates.h"

namespace martlet::control {
namespace {

constexpr int64_t kSecondNs = 1'000'000'000;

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

std::vector<std::string> OwnRouteHosts(const cluster::Mesh& mesh,
                                       const std::vector<base::Url>& routes) {
  std::vector<std::string> hosts;
  for (const base::Url& route : routes) {
    if (!mesh.IsOwnRoute(route)) continue;
    for (const std::string& host : cluster::AcceptedHosts(route.hostname(), routes))
      hosts.push_back(host);
  }
  return hosts;
}

void DiagnoseRouteCredentials(const cluster::Mesh& mesh, const cluster::Settings& settings,
                              const session::TlsPointer& tls, int64_t now_ns,
                              std::vector<metrics::Diagnosis>& out) {
  preflight::DiagnoseRouteCredentials(settings, tls.get(), OwnRouteHosts(mesh, settings.routes),
                                      now_ns / kSecondNs, out);
}

}  // namespace martlet::control
