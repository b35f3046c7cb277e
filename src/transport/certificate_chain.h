// Decides whether a peer's certificate is trusted.
#pragma once

#include <cstdint>
#include <span>
#include <string>

#include "transport/openssl.h"

namespace martlet::transport {

struct ChainResult {
  int code = X509_V_ERR_UNSPECIFIED;  // X509_V_OK, or an error that selects the alert
  std::string error;                  // in Go's words
  int64_t valid_until = 0;            // the first expiry in the chain, in seconds since 1970
};

/// Searches a path from the certificate in `lookup`, through the others that the peer sent, to any
/// certificate in the store of `lookup`. The peer is a server that must have one of `hosts`, or a
/// client if there are none. `now` is in seconds since 1970.
///
/// The rules are those of Go's crypto/x509. OpenSSL decodes, and checks signatures and policies,
/// but no flag makes X509_verify_cert find the same paths: it commits to one issuer at each step,
/// refuses a renewed authority whose serial number or key identifier has changed, and takes a
/// certificate with the subject of its issuer for self-signed.
ChainResult VerifyChain(X509_STORE_CTX* lookup, std::span<const std::string> hosts, int64_t now);

/// Only that search, without the checks of the first certificate's name and format. `usage` is
/// XKU_SSL_CLIENT or XKU_SSL_SERVER.
ChainResult FindPath(X509_STORE_CTX* lookup, uint32_t usage, int64_t now);

}  // namespace martlet::transport
