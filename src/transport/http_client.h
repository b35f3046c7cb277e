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
  /// See BlockingSocket for these two.
  std::chrono::steady_clock::time_point deadline;
  std::chrono::nanoseconds peer_timeout{0};
  size_t response_bytes_max = 0;               // with the head
  std::shared_ptr<const TlsContext> tls = {};  // null: the system's authorities
  bool uses_proxy = false;                     // of the environment, except for loopback
  bool may_leave_tls = false;                  // by a redirect
};

/// Blocks, and returns the body of a response with status 200. Follows up to ten redirects, with a
/// connection for each.
///
/// Thread: any.
/// Errors: those of BlockingSocket. Another status is kUnavailable too, except that 429 blames this
///         side: kResourceExhausted. kOutOfRange: the response is too large.
absl::StatusOr<std::string> FetchHttp(const HttpRequest& request);

}  // namespace martlet::transport
