#include "transport/ocsp_http.h"

#include <algorithm>
#include <utility>

#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>

#include "transport/http_client.h"

namespace martlet::transport {
namespace {

constexpr std::chrono::seconds kStaplingTimeout{5};  // for each request

// The response is signed and dated, so neither its way nor its content type matters.
HttpRequest ResponderRequest(std::string url, std::chrono::nanoseconds peer_timeout,
                             std::chrono::nanoseconds total) {
  if (url.ends_with('/')) url.pop_back();
  if (url.find("://") == url.npos) url.insert(0, "http://");
  return {.url = std::move(url),
          .deadline = std::chrono::steady_clock::now() + total,
          .peer_timeout = peer_timeout,
          .response_bytes_max = size_t{128} << 10U,
          .uses_proxy = true,
          .may_leave_tls = true};
}

// RFC 6960 appendix A.1.
absl::StatusOr<std::string> AskWithGet(HttpRequest get, const std::string& request) {
  get.url += "/" + absl::StrReplaceAll(absl::Base64Escape(request),
                                       {{"+", "%2B"}, {"/", "%2F"}, {"=", "%3D"}});
  return FetchHttp(get);
}

}  // namespace

absl::StatusOr<std::string> SendOcspRequest(const std::string& url, const std::string& request) {
  constexpr char kDerSequence = 0x30;
  HttpRequest post = ResponderRequest(url, kStaplingTimeout, kStaplingTimeout);
  post.content_type = "application/ocsp-request";
  post.body = request;
  absl::StatusOr<std::string> response = FetchHttp(post);
  if (response.ok() && response->starts_with(kDerSequence)) return response;
  return AskWithGet(ResponderRequest(url, kStaplingTimeout, kStaplingTimeout), request);
}

absl::StatusOr<std::string> GetOcspResponse(const std::string& url, const std::string& request,
                                            std::chrono::nanoseconds timeout) {
  using namespace std::chrono_literals;
  if (request.empty()) return absl::ResourceExhaustedError("out of memory");
  timeout = std::min<std::chrono::nanoseconds>(timeout, 24h);  // so that no sum overflows
  // The total only frees the thread: the handshake has timed out long before.
  return AskWithGet(ResponderRequest(url, timeout, 4 * timeout + 30s), request);
}

}  // namespace martlet::transport
