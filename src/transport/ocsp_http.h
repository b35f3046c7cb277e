// Sends an OCSP request over HTTP or HTTPS.
#pragma once

#include <chrono>
#include <string>

#include <absl/status/statusor.h>

namespace martlet::transport {

/// Tries POST, then GET. Blocks for some seconds at most. Request and response are in DER; the
/// response is empty if there is none. An HTTPS responder is verified with the system's
/// authorities.
std::string SendOcspRequest(std::string url, const std::string& request);

/// The same with GET alone, which web caches can answer. It fails at `deadline`; only the look-up
/// of the name and the connect can take longer. The response is empty if the responder has answered
/// with something that is not DER.
absl::StatusOr<std::string> GetOcspResponse(std::string url, const std::string& request,
                                            std::chrono::steady_clock::time_point deadline);

}  // namespace martlet::transport
