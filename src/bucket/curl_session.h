// HTTP requests through libcurl, which is loaded at the first use.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include "bucket/bucket.h"

namespace martlet::bucket {

struct HttpRequest {
  std::string method;
  std::string url;
  std::vector<std::string> headers = {};
  std::span<const std::string> body = {};
  size_t response_bytes_max = size_t{8} << 20;
  /// If it makes no progress for 1.8 s, it is sent again, and the first response counts. So neither
  /// a lost request nor a service that is always slow holds it up for long.
  bool may_be_doubled = false;
  std::chrono::seconds timeout{1800};
  bool may_use_proxy = true;
};

/// Fails if libcurl is missing or too old.
absl::Status LoadCurl();

/// Keeps its connection between requests, verifies TLS, and follows no redirect.
///
/// Thread: one.
class CurlSession {
 public:
  /// REQUIRES: LoadCurl() has succeeded.
  CurlSession(std::string ca_file, const Cancelled& cancelled);
  ~CurlSession();
  CurlSession(const CurlSession&) = delete;
  CurlSession& operator=(const CurlSession&) = delete;

  /// Returns the HTTP status. After kUnavailable another attempt may succeed.
  absl::StatusOr<int64_t> Send(const HttpRequest& request, std::string& response);
  /// Of the last response, or empty.
  const std::string& etag() const { return etag_; }
  /// For a value in a query.
  std::string Escape(const std::string& text);

 private:
  class Transfer;

  const std::string ca_file_;
  const Cancelled& cancelled_;
  void* const multi_;
  std::string etag_;
};

}  // namespace martlet::bucket
