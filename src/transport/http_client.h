// Fetches one small document over HTTP/1.1, for OCSP and the URL resolver.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include <absl/status/statusor.h>

#include "transport/tls_context.h"

namespace martlet::transport {

struct HttpRequest {
  std::string url;
  std::string_view content_type = {};
  std::string_view body = {};  // empty: a GET
  std::chrono::steady_clock::time_point deadline;
  /// For each connection. Time in which this process does not run is not charged to the peer.
  std::chrono::nanoseconds peer_timeout{0};
  size_t response_bytes_max = 0;
  std::shared_ptr<const TlsContext> tls = {};  // null: the system's authorities
  bool uses_proxy = false;                     // of the environment, except for loopback
  bool may_leave_tls = false;                  // by a redirect
};

/// Blocks, and returns the body of a response with status 200. Follows up to ten redirects, with a
/// connection for each.
///
/// Thread: any.
/// Errors: kUnavailable: the peer, its name or the network has failed, or the status is another
/// one.
///         Any other code means that the peer may be well: this host lacks something, the status is
///         429, the response is too large, or time has run out, which can be the fault of either.
absl::StatusOr<std::string> FetchHttp(const HttpRequest& request);

}  // namespace martlet::transport
