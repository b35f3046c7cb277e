#include "preflight/route_credentials.h"

#include "cluster/authorization.h"
#include "transport/own_certificates.h"

namespace martlet::preflight {
namespace {

// Checking a hash would take too long for the control shard.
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

void DiagnoseRouteCredentials(const cluster::Settings& settings, const transport::TlsContext* tls,
                              std::span<const std::string> own_hosts, int64_t now,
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
  const std::string error = transport::OwnCertificateError(*tls, own_hosts, now);
  if (error.empty()) return;
  add("cluster.tls refuses its own certificate with " + error,
      "It must be valid now, and needs serverAuth and clientAuth, this server's host in "
      "cluster.routes, and an authority in ca_file. Correct it and reload.");
}

}  // namespace martlet::preflight
