#include "transport/http_client.h"

#include <cerrno>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include <openssl/http.h>

#include "base/go_text.h"
#include "http/fetched.h"
#include "http/target.h"
#include "transport/blocking_socket.h"
#include "transport/tls_channel.h"
#include "transport/tunnel_layer.h"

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
  if (IsShortage(errno))
    return absl::ResourceExhaustedError("reading the system's CAs: " + base::GoErrno(errno));
  if (made.ok()) shared->context = *made;
  return made;
}

// Empty: none.
std::string ProxyUrlFor(const http::Target& target) {
  const std::string host = target.url.hostname();
  if (host == "localhost" || host == "::1" || host.starts_with("127.")) return {};
  const char* const named =
      ::OSSL_HTTP_adapt_proxy(nullptr, nullptr, host.c_str(), target.uses_tls() ? 1 : 0);
  const std::string url = named == nullptr ? "" : named;
  return url.empty() || url.find("://") != url.npos ? url : "http://" + url;
}

absl::Status OpenProxyTunnel(BlockingSocket& socket, const http::Target& proxy,
                             const http::Target& target) {
  struct Host final : TunnelHost {
    void OnTunnel() override {}
  } host;
  TunnelLayer tunnel(target.HostAndPort(), proxy.url.user, proxy.url.password, host);
  absl::Status status;
  tunnel.Open([&](std::string_view request) { status = socket.Send(request); });
  const auto ignore = [](std::string_view) {};  // a TLS server does not speak first
  while (status.ok() && !tunnel.is_open()) {
    const absl::StatusOr<std::string> bytes = socket.Receive();
    if (!bytes.ok()) return bytes.status();
    if (bytes->empty()) return absl::UnavailableError("failed to read proxy response: EOF");
    if (const auto end = tunnel.Decode(*bytes, ignore, ignore))
      return absl::UnavailableError(end->error);
  }
  return status;
}

// `tls` may be null.
absl::StatusOr<http::Fetched> ExchangeHttp(BlockingSocket& socket, TlsChannel* tls,
                                           std::string request, size_t bytes_max) {
  std::string output;
  std::string input;
  const auto to_wire = [&](std::string_view bytes) { output += bytes; };
  const auto to_input = [&](std::string_view bytes) { input += bytes; };
  tls != nullptr ? tls->Begin(to_wire) : to_wire(request);
  for (;;) {
    if (tls != nullptr && tls->is_open() && !request.empty()) {
      const iovec piece = {request.data(), request.size()};
      tls->Write({&piece, 1}, to_wire);
      request.clear();
    }
    if (absl::Status sent = socket.Send(std::exchange(output, {})); !sent.ok()) return sent;
    const absl::StatusOr<std::string> bytes = socket.Receive();
    if (!bytes.ok()) return bytes.status();
    bool is_closed = bytes->empty();
    if (tls == nullptr) {
      to_input(*bytes);
    } else if (const auto end = tls->Read(*bytes, to_input, to_wire)) {
      if (input.empty()) return BlockingSocket::PeerErrorUnlessShort(end->error);
      is_closed = true;
    }
    if (input.size() > bytes_max) return absl::OutOfRangeError("response is too large");
    http::Fetched fetched = http::ReadFetched(input, is_closed);
    if (fetched.state == http::Fetched::State::kComplete) return fetched;
    if (fetched.state == http::Fetched::State::kMalformed)
      return absl::UnavailableError(input.empty() ? "EOF" : "malformed HTTP response");
  }
}

absl::StatusOr<http::Fetched> FetchOnce(const HttpRequest& request, const http::Target& target) {
  const std::string proxy_url = request.uses_proxy ? ProxyUrlFor(target) : std::string();
  const std::optional<http::Target> proxy = http::Target::Parse(proxy_url);
  if (!proxy && !proxy_url.empty()) return absl::UnavailableError("invalid URL of the proxy");
  std::optional<TlsChannel> tls;
  if (target.uses_tls()) {
    const auto context = request.tls != nullptr ? request.tls : SystemTrust();
    if (!context.ok()) return context.status();
    tls.emplace(*context, std::vector{target.url.hostname()});
  }
  BlockingSocket socket(request.deadline, request.peer_timeout);
  const http::Target& peer = proxy ? *proxy : target;
  absl::Status status = socket.Connect(peer.url.hostname(), peer.port());
  if (status.ok() && proxy && tls) status = OpenProxyTunnel(socket, *proxy, target);
  if (!status.ok()) return status;
  std::string text = http::RequestText(target, proxy && !tls ? &*proxy : nullptr,
                                       request.content_type, request.body);
  return ExchangeHttp(socket, tls ? &*tls : nullptr, std::move(text), request.response_bytes_max);
}

}  // namespace

absl::StatusOr<std::string> FetchHttp(const HttpRequest& request) {
  std::optional<http::Target> target = http::Target::Parse(request.url);
  if (!target) return absl::UnavailableError("invalid URL");
  for (int redirects = 0; redirects <= kRedirectsMax; ++redirects) {
    absl::StatusOr<http::Fetched> fetched = FetchOnce(request, *target);
    if (!fetched.ok()) return fetched.status();
    if (fetched->is_ok()) return std::move(fetched->body);
    if (fetched->status.starts_with("429")) return absl::ResourceExhaustedError(fetched->status);
    if (!fetched->is_redirect() || (!request.body.empty() && !fetched->keeps_method()))
      return absl::UnavailableError(fetched->status);
    const bool needs_tls = target->uses_tls() && !request.may_leave_tls;
    target = target->Follow(fetched->location);
    if (!target) return absl::UnavailableError(fetched->status + " without a valid location");
    if (needs_tls && !target->uses_tls())
      return absl::UnavailableError("redirect from https to http");
  }
  return absl::UnavailableError("stopped after 10 redirects");
}

}  // namespace martlet::transport
