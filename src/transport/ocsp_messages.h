// Requests and responses of OCSP (RFC 6960), for stapling and for the check of peers.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>

#include "transport/ocsp_cache.h"
#include "transport/openssl.h"

namespace martlet::transport {

/// The URLs that the certificate names.
std::vector<std::string> OcspResponders(X509* certificate);

/// In DER. Empty if memory is short.
std::string MakeOcspRequest(const X509* certificate, const X509* issuer);

/// Fails unless the response is about this certificate, and is signed by `issuer` or by a responder
/// that `issuer` has appointed. The caller judges the times.
absl::StatusOr<OcspStatus> ReadOcspResponse(std::string_view bytes, const X509* certificate,
                                            X509* issuer);

}  // namespace martlet::transport
