// HTTP requests through libcurl, which is loaded at the first use.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <absl/status/status.h>
#include <absl/status/statusor.h>

namespace martlet::http {

struct HttpRequest {
  std::string method;
  std::string url;
  std::vector<std::string> headers = {};
  std::span<const std::string> body = {};
  size_t response_bytes_max = size_t{8} << 20;
  /// If it makes no progress for 1.8 s, it is sent again, and the first response counts. So neither
  /// a lost request nor a service that is always slow holds it up for long.
  bool may_be_doubled = false;
  std::chrono::milliseconds timeout = std::chrono::minutes(30);
  /// How long to wait for the peer in all. Time in which this thread does not run is not counted.
  /// Without it, the peer has 5 s to connect, and may stall for 15 s.
  std::optional<std::chrono::milliseconds> patience = {};
  /// "host:port", or empty for none. Without a value, libcurl reads the environment.
  std::optional<std::string> proxy = {};
  std::string proxy_login = {};  // "user:password", both escaped
  /// Prepares an SSL_CTX, and takes over the verification from libcurl. False: it has failed.
  std::function<bool(void*)> set_up_tls = {};
};

/// What a request has yielded beside its status and body.
struct HttpDetails {
  enum class Failure : uint8_t { kOther, kLookup, kTimeout };

  std::string status_line;  // as the peer has sent it
  std::string etag;
  std::string redirect_url;
  Failure failure = Failure::kOther;  // kTimeout is not the end of `patience`
  int error_number = 0;               // of the socket
  std::string error;                  // libcurl's account, which may name the host
};

/// Whether the errno says that this process or host is out of descriptors or memory.
bool IsShortage(int error);

/// Fails if libcurl is missing or too old.
absl::Status LoadCurl();

/// Keeps its connection between requests, verifies TLS, and follows no redirect.
///
/// Thread: one.
class CurlSession {
 public:
  /// REQUIRES: LoadCurl() has succeeded.
  CurlSession(std::string ca_file, const std::atomic<bool>& cancelled);
  ~CurlSession();
  CurlSession(const CurlSession&) = delete;
  CurlSession& operator=(const CurlSession&) = delete;

  /// Returns the HTTP status. After kUnavailable another attempt may succeed.
  absl::StatusOr<int64_t> Send(const HttpRequest& request, std::string& response);
  /// Of the last request.
  const HttpDetails& details() const { return details_; }
  /// For a value in a query.
  std::string Escape(const std::string& text);

 private:
  class Transfer;

  const std::string ca_file_;
  const std::atomic<bool>& cancelled_;
  void* const multi_;
  HttpDetails details_;
};

}  // namespace martlet::http
