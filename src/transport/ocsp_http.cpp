#include "transport/ocsp_http.h"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <optional>
#include <poll.h>

#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>
#include <openssl/err.h>
#include <openssl/http.h>
#include <openssl/httperr.h>

#include "transport/tls_context_state.h"

namespace martlet::transport {
namespace {

constexpr int kTimeoutSeconds = 5;  // for each request
constexpr size_t kResponseBytesMax = size_t{64} << 10U;

struct ResponderAddress {
  /// False: it is not a URL of HTTP.
  bool Parse(const std::string& url);

  OpensslPtr<char> host;
  OpensslPtr<char> port;
  OpensslPtr<char> path;
  int uses_tls = 0;
  const char* proxy = nullptr;  // null: as the environment says; empty: none
  std::shared_ptr<const TlsContext> tls;
  PeerCheck peer;
  std::optional<std::chrono::steady_clock::time_point> deadline;
};

bool ResponderAddress::Parse(const std::string& url) {
  char* parts[3] = {};
  if (::OSSL_HTTP_parse_url(url.c_str(), &uses_tls, nullptr, &parts[0], &parts[1], nullptr,
                            &parts[2], nullptr, nullptr) != 1) {
    return false;
  }
  host.reset(parts[0]);
  port.reset(parts[1]);
  path.reset(parts[2]);
  std::string name = host.get();
  if (name.starts_with('[')) name = name.substr(1, name.size() - 2);
  if (name == "localhost" || name == "::1" || name.starts_with("127.")) proxy = "";
  peer.hosts = {name};
  return true;
}

int64_t MillisecondsUntil(std::chrono::steady_clock::time_point deadline) {
  using namespace std::chrono;
  return ceil<milliseconds>(deadline - steady_clock::now()).count();
}

// OpenSSL counts whole seconds, and only while nothing arrives. So this waits before each read.
long AwaitInput(BIO* socket, int operation, const char*, size_t, int, long, int result, size_t*) {
  if (operation != BIO_CB_READ) return result;
  const auto& to = *reinterpret_cast<const ResponderAddress*>(::BIO_get_callback_arg(socket));
  pollfd wanted = {
      .fd = static_cast<int>(BIO_get_fd(socket, nullptr)), .events = POLLIN, .revents = 0};
  for (int64_t left = 0; (left = MillisecondsUntil(*to.deadline)) > 0;) {
    const int ready = ::poll(&wanted, 1, static_cast<int>(std::min<int64_t>(left, INT_MAX)));
    if (ready > 0) return result;
    if (ready < 0 && errno != EINTR) break;
  }
  BIO_clear_retry_flags(socket);
  return -1;
}

std::string BodyOf(BIO* response) {
  if (response == nullptr) return {};
  std::string bytes(kResponseBytesMax, '\0');
  const int size = ::BIO_read(response, bytes.data(), static_cast<int>(bytes.size()));
  bytes.resize(static_cast<size_t>(std::max(size, 0)));
  return bytes;
}

// OpenSSL's HTTP client calls this after it has connected, and before it disconnects.
BIO* UpdateTlsFilter(BIO* bio, void* argument, int connects, int uses_tls) {
  if (connects == 0) {
    if (bio == nullptr || ::BIO_method_type(bio) != BIO_TYPE_SSL) return bio;
    BIO* const socket = ::BIO_pop(bio);
    ::BIO_free(bio);
    return socket;
  }
  auto& to = *static_cast<ResponderAddress*>(argument);
  if (to.deadline) {
    ::BIO_set_callback_arg(bio, reinterpret_cast<char*>(&to));
    ::BIO_set_callback_ex(bio, AwaitInput);
  }
  if (uses_tls == 0) return bio;
  if (::OSSL_HTTP_adapt_proxy(to.proxy, nullptr, to.host.get(), 1) != nullptr &&
      ::OSSL_HTTP_proxy_connect(bio, to.host.get(), to.port.get(), nullptr, nullptr,
                                kTimeoutSeconds, nullptr, nullptr) != 1) {
    return nullptr;
  }
  if (to.tls == nullptr) {
    TlsOptions options;
    options.verify = true;
    to.tls = TlsContext::Create(options).value_or(nullptr);
  }
  BIO* const filter = to.tls == nullptr ? nullptr : ::BIO_new(BIO_f_ssl());
  if (filter == nullptr) return nullptr;
  BIO_set_ssl(filter, to.tls->state().NewConnection(to.peer).release(), BIO_CLOSE);
  return ::BIO_push(filter, bio);
}

}  // namespace

std::string SendOcspRequest(std::string url, const std::string& request) {
  if (url.ends_with('/')) url.pop_back();
  ResponderAddress to;
  if (!to.Parse(url)) return {};
  const OpensslPtr<BIO> body(::BIO_new_mem_buf(request.data(), static_cast<int>(request.size())));
  // The response is signed, so its content type does not matter.
  OpensslPtr<BIO> response(::OSSL_HTTP_transfer(
      nullptr, to.host.get(), to.port.get(), to.path.get(), to.uses_tls, to.proxy, nullptr, nullptr,
      nullptr, UpdateTlsFilter, &to, 0, nullptr, "application/ocsp-request", body.get(), nullptr, 1,
      kResponseBytesMax, kTimeoutSeconds, 0));
  if (response == nullptr) {
    url += "/" + absl::Base64Escape(request);
    response.reset(::OSSL_HTTP_get(url.c_str(), to.proxy, nullptr, nullptr, nullptr,
                                   UpdateTlsFilter, &to, 0, nullptr, nullptr, 1, kResponseBytesMax,
                                   kTimeoutSeconds));
  }
  return BodyOf(response.get());
}

absl::StatusOr<std::string> GetOcspResponse(std::string url, const std::string& request,
                                            std::chrono::steady_clock::time_point deadline) {
  if (url.ends_with('/')) url.pop_back();
  ResponderAddress to;
  to.deadline = deadline;
  const bool is_url = to.Parse(url);
  ::ERR_clear_error();
  if (!is_url) return absl::InvalidArgumentError("invalid URL");
  const std::string about = std::string(to.host.get()) + ":" + to.port.get() + ": ";
  const int64_t left_ms = MillisecondsUntil(deadline);
  if (left_ms <= 0) return absl::DeadlineExceededError(about + "timeout");
  url += "/" + absl::StrReplaceAll(absl::Base64Escape(request),
                                   {{"+", "%2B"}, {"/", "%2F"}, {"=", "%3D"}});
  // With one second, OpenSSL would give up as soon as the clock shows the next.
  const auto seconds = static_cast<int>(std::clamp<int64_t>((left_ms + 999) / 1000, 2, INT_MAX));
  const OpensslPtr<BIO> response(::OSSL_HTTP_get(url.c_str(), to.proxy, nullptr, nullptr, nullptr,
                                                 UpdateTlsFilter, &to, 0, nullptr, nullptr, 1,
                                                 kResponseBytesMax, seconds));
  const unsigned long error = ::ERR_peek_error();
  const char* const words = ::ERR_reason_error_string(error);
  ::ERR_clear_error();
  const int reason = ERR_GET_LIB(error) == ERR_LIB_HTTP ? ERR_GET_REASON(error) : 0;
  if (response != nullptr || reason == HTTP_R_MISSING_ASN1_ENCODING ||
      reason == HTTP_R_ERROR_PARSING_ASN1_LENGTH || reason == HTTP_R_INCONSISTENT_CONTENT_LENGTH ||
      reason == HTTP_R_MAX_RESP_LEN_EXCEEDED) {
    return BodyOf(response.get());
  }
  if (MillisecondsUntil(deadline) <= 0) return absl::DeadlineExceededError(about + "timeout");
  if (!to.peer.error.empty()) return absl::UnavailableError(about + to.peer.error);
  return absl::UnavailableError(about + (words != nullptr ? words : "connection failed"));
}

}  // namespace martlet::transport
