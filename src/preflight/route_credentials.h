// Finds route certificates and logins that would fail in the next handshake.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "cluster/events.h"
#include "metrics/diagnosis.h"
#include "transport/tls_context.h"

namespace martlet::preflight {

/// What a server with the same settings would refuse from this one. `tls` may be null. Without
/// `own_hosts`, the names in the certificate are not checked. `now` is in seconds since 1970.
void DiagnoseRouteCredentials(const cluster::Settings& settings, const transport::TlsContext* tls,
                              std::span<const std::string> own_hosts, int64_t now,
                              std::vector<metrics::Diagnosis>& out);

}  // namespace martlet::preflight
