// What a peer with the same `ca_file` would make of a port's certificates.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "transport/tls_context.h"

namespace martlet::transport {

/// The first expiry among the certificates and the authorities that they depend on. Both times are
/// in seconds since 1970. 0: there is no certificate.
int64_t FirstExpiry(const TlsContext& context, int64_t now);

/// Why none of them would be accepted from a client, or none from a server with one of `hosts`.
/// Without `hosts`, names are not checked. Empty: there is no such reason.
std::string OwnCertificateError(const TlsContext& context, std::span<const std::string> hosts,
                                int64_t now);

}  // namespace martlet::transport
