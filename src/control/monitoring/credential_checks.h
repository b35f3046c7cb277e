// Finds certificates and logins that would fail in the next handshake. Open connections hide them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cluster/mesh.h"
#include "metrics/diagnosis.h"
#include "monitor/snapshot.h"
#include "session/server_settings.h"

namespace martlet::control {

/// Of the ports that have a certificate. `now_ns` is since 1970.
std::vector<monitor::CertificateExpiry> CertificateExpiries(const session::Listeners& listeners,
                                                            int64_t now_ns);

/// Ends in 2262: a certificate that never expires has the year 9999, which would overflow.
int64_t CertificateNanoseconds(int64_t seconds);

/// The hosts by which `routes` name this server. Empty: it is not among them.
std::vector<std::string> OwnRouteHosts(const cluster::Mesh& mesh,
                                       const std::vector<base::Url>& routes);

/// What a server with the same settings would refuse from this one. `tls` may be null.
void DiagnoseRouteCredentials(const cluster::Mesh& mesh, const cluster::Settings& settings,
                              const session::TlsPointer& tls, int64_t now_ns,
                              std::vector<metrics::Diagnosis>& out);

}  // namespace martlet::control
