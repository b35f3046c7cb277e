// Sends an OCSP request over HTTP or HTTPS.
#pragma once

#include <string>

namespace martlet::transport {

/// Tries POST, then GET. Blocks for some seconds at most. Request and response are in DER; the
/// response is empty if there is none. An HTTPS responder is verified with the system's
/// authorities.
std::string SendOcspRequest(std::string url, const std::string& request);

}  // namespace martlet::transport
