#include "transport/http_client.h"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <mutex>
#include <netdb.h>
#include <optional>
#include <sys/socket.h>
#include <utility>

#include <absl/strings/escaping.h>
#include <absl/strings/str_replace.h>
#include <openssl/http.h>

#include "base/go_text.h"
#include "base/unique_fd.h"
#include "base/url.h"
#include "http/curl_session.h"
#include "transport/tls_context_state.h"

namespace martlet::transport {
namespace {

constexpr int kRedirectsMax = 10;

// Reading the system's authorities takes as long as dozens of handshakes, so requests that overlap
// share them.
absl::StatusOr<std::shared_ptr<const TlsContext>> SystemTrust() {
  struct Shared {
    std::mutex mutex;
    std::weak_ptr<const TlsContext> context;
  };
  static auto* const shared = new Shared;  // a request can outlast exit()
  const std::lock_guard lock(shared->mutex);
  if (auto context = shared->context.lock()) return context;
  TlsOptions options;
  options.verify = true;
  errno = 0;
  auto made = TlsContext::Create(options);
  // OpenSSL takes a file that it cannot open for an empty one.
  if (http::IsShortage(errno))
    return absl::ResourceExhaustedError("reading the system's CAs: " + base::GoErrno(errno));
  if (made.ok()) shared->context = *made;
  return made;
}

// The host of the result has a port.
std::optional<base::Url> ParseHttpUrl(std::string_view text) {
  std::optional<base::Url> url = base::ParseUrl(text);
  if (!url || (url->scheme != "http" && url->scheme != "https") || url->hostname().empty())
    return std::nullopt;
  if (url->port().empty()) {
    if (!url->host.ends_with(':')) url->host += ':';
    url->host += url->scheme == "https" ? "443" : "80";
  }
  return url;
}

// Empty: none. libcurl would also follow all_proxy, ignore HTTP_PROXY, and not exempt loopback.
std::string ProxyUrlFor(const base::Url& target) {
  const std::string host = target.hostname();
  if (host == "localhost" || host == "::1" || host.starts_with("127.")) return {};
  const char* const named =
      ::OSSL_HTTP_adapt_proxy(nullptr, nullptr, host.c_str(), target.scheme == "https" ? 1 : 0);
  const std::string url = named == nullptr ? "" : named;
  return url.empty() || url.find("://") != url.npos ? url : "http://" + url;
}

// For a library's failure that can hide a file which it could not open.
absl::Status PeerErrorUnlessShort(const std::string& text) {
  const base::UniqueFd probe(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const int error = probe ? 0 : errno;
  return http::IsShortage(error) ? absl::ResourceExhaustedError(text + ": " + base::GoErrno(error))
                                 : absl::UnavailableError(text);
}

// libcurl also calls a name unknown if it lacks a thread or a descriptor for the look-up.
absl::Status LookupError(const std::string& host) {
  addrinfo* found = nullptr;
  errno = 0;
  const int result = ::getaddrinfo(host.c_str(), nullptr, nullptr, &found);
  const int error = result == EAI_MEMORY ? ENOMEM : errno;
  const std::string text = "lookup " + host + ": ";
  if (result == 0) {
    ::freeaddrinfo(found);
    return absl::ResourceExhaustedError(text + "failed only at the first attempt");
  }
  if (http::IsShortage(error)) return absl::ResourceExhaustedError(text + base::GoErrno(error));
  return PeerErrorUnlessShort(text + ::gai_strerror(result));
}

// Says whose fault it is that no response has come from `host`.
absl::Status Blame(const absl::Status& status, const http::HttpDetails& details,
                   const std::string& host) {
  using enum http::HttpDetails::Failure;
  if (details.failure == kTimeout) return absl::DeadlineExceededError("timeout");
  if (details.failure == kLookup) return LookupError(host);
  if (const int error = details.error_number) {
    const std::string text = "connect: " + base::GoErrno(error);
    const bool is_own = http::IsShortage(error) || error == EADDRNOTAVAIL;
    return is_own ? absl::ResourceExhaustedError(text) : absl::UnavailableError(text);
  }
  if (!absl::IsUnavailable(status) || details.error.empty()) return status;
  return absl::UnavailableError(details.error);
}

// Applies a TlsContext to a connection of libcurl, whose own options would read the files again for
// each request, and accept other certificates than the server's ports do.
struct FetchTls {
  static int Verify(X509_STORE_CTX* lookup, void* self) {
    FetchTls& own = *static_cast<FetchTls*>(self);
    const std::string error = own.context->state().VerifyServer(lookup, own.host);
    if (!error.empty()) own.refusal = PeerErrorUnlessShort(error);
    return error.empty() ? 1 : 0;
  }
  bool SetUp(SSL_CTX* foreign) {
    ::SSL_CTX_set_verify(foreign, SSL_VERIFY_PEER, nullptr);
    ::SSL_CTX_set_cert_verify_callback(foreign, Verify, this);
    // Many servers end a body without a length by closing only the socket.
    ::SSL_CTX_set_options(foreign, SSL_OP_IGNORE_UNEXPECTED_EOF);
    return context->state().ShareWith(foreign);
  }

  std::string host;
  std::shared_ptr<const TlsContext> context = {};
  absl::Status refusal = {};
};

struct FetchedPage {
  int64_t status = 0;
  std::string status_text;  // "404 Not Found"
  std::string body;
  std::string redirect_url;
};

// `target` is `url`, parsed. `login` is a header, or empty.
absl::StatusOr<FetchedPage> FetchOnce(const HttpRequest& request, const std::string& url,
                                      const base::Url& target, const std::string& login) {
  using std::chrono::milliseconds;
  constexpr size_t kStatusBytesMax = 64;
  FetchTls tls = {.host = target.hostname()};
  const std::string body(request.body);
  http::HttpRequest sent = {
      .method = body.empty() ? "GET" : "POST",
      .url = absl::StrReplaceAll(url, {{" ", "%20"}}),
      .headers = {"User-Agent: martlet-server", "Connection: close", "Expect:"},
      .response_bytes_max = request.response_bytes_max,
      .patience = std::chrono::ceil<milliseconds>(request.peer_timeout),
      .proxy = ""};
  if (!login.empty()) sent.headers.push_back(login);
  if (!body.empty()) {
    sent.headers.push_back("Content-Type: " + std::string(request.content_type));
    sent.body = {&body, 1};
  }
  if (target.scheme == "https") {
    const auto context = request.tls != nullptr ? request.tls : SystemTrust();
    if (!context.ok()) return context.status();
    tls.context = *context;
    sent.set_up_tls = [&tls](void* foreign) { return tls.SetUp(static_cast<SSL_CTX*>(foreign)); };
  }
  const std::atomic<bool> is_cancelled = false;
  http::CurlSession session({}, is_cancelled);
  const std::string proxy_url = request.uses_proxy ? ProxyUrlFor(target) : std::string();
  const std::optional<base::Url> proxy = ParseHttpUrl(proxy_url);
  if (!proxy && !proxy_url.empty()) return absl::UnavailableError("invalid URL of the proxy");
  if (proxy) sent.proxy = proxy->host;
  if (proxy && proxy->has_user)
    sent.proxy_login = session.Escape(proxy->user) + ":" + session.Escape(proxy->password);
  sent.timeout =
      std::chrono::ceil<milliseconds>(request.deadline - std::chrono::steady_clock::now());
  if (sent.timeout.count() <= 0) return absl::DeadlineExceededError("timeout");

  FetchedPage page;
  const absl::StatusOr<int64_t> status = session.Send(sent, page.body);
  const http::HttpDetails& details = session.details();
  if (!tls.refusal.ok()) return tls.refusal;
  if (!status.ok()) return Blame(status.status(), details, (proxy ? *proxy : target).hostname());
  page.status = *status;
  page.status_text = details.status_line.substr(details.status_line.find(' ') + 1, kStatusBytesMax);
  // It goes into the log.
  std::ranges::replace_if(
      page.status_text, [](char c) { return c < ' ' || c > '~'; }, '?');
  page.redirect_url = details.redirect_url;
  return page;
}

}  // namespace

// libcurl does not follow the redirects, since proxy, name and time are those of each connection.
absl::StatusOr<std::string> FetchHttp(const HttpRequest& request) {
  if (absl::Status loaded = http::LoadCurl(); !loaded.ok()) return loaded;
  std::string url = request.url;
  std::optional<base::Url> target = ParseHttpUrl(url);
  if (!target) return absl::UnavailableError("invalid URL");
  std::string login;
  for (int redirects = 0; redirects <= kRedirectsMax; ++redirects) {
    if (target->has_user)
      login = "Authorization: Basic " + absl::Base64Escape(target->user + ":" + target->password);
    absl::StatusOr<FetchedPage> page = FetchOnce(request, url, *target, login);
    if (!page.ok()) return page.status();
    if (page->status == 200) return std::move(page->body);
    if (page->status == 429) return absl::ResourceExhaustedError(page->status_text);
    const bool keeps_method = page->status == 307 || page->status == 308;
    const bool leads_to_get = page->status >= 301 && page->status <= 303;
    if (!keeps_method && !(leads_to_get && request.body.empty()))
      return absl::UnavailableError(page->status_text);
    url = std::move(page->redirect_url);
    const base::Url from = *std::exchange(target, ParseHttpUrl(url));
    if (!target) return absl::UnavailableError(page->status_text + " without a valid location");
    if (from.scheme == "https" && target->scheme == "http" && !request.may_leave_tls)
      return absl::UnavailableError("redirect from https to http");
    if (from.scheme != target->scheme || from.host != target->host) login.clear();
  }
  return absl::UnavailableError("stopped after 10 redirects");
}

}  // namespace martlet::transport
