// Sends an OCSP request over HTTP or HTTPS.
#pragma once

#include <chrono>
#include <string>

#include <absl/status/statusor.h>

namespace martlet::transport {

/// Tries POST, then GET. Blocks for some seconds at most. Request and response are in DER. An HTTPS
/// responder is verified with the system's authorities.
absl::StatusOr<std::string> SendOcspRequest(const std::string& url, const std::string& request);

/// The same with GET alone, which web caches can answer. The responder has `timeout` for each
/// connection. Only the error kUnavailable means that it is unreachable: see FetchHttp().
absl::StatusOr<std::string> GetOcspResponse(const std::string& url, const std::string& request,
                                            std::chrono::nanoseconds timeout);

}  // namespace martlet::transport
