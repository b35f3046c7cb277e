#include "control/url_source.h"

#include <cerrno>
#include <netdb.h>
#include <optional>
#include <poll.h>
#include <sys/socket.h>
#include <utility>

#include <absl/strings/escaping.h>

#include "auth/jwt.h"
#include "base/ascii.h"
#include "base/clock.h"
#include "base/go_text.h"
#include "base/unique_fd.h"
#include "http/fetched.h"
#include "transport/tls_channel.h"

namespace martlet::control {
namespace {

absl::Status SocketError(const char* call, int error) {
  return absl::UnavailableError(std::string(call) + ": " + base::GoErrno(error));
}

absl::Status AwaitSocket(int fd, short events, uint64_t due_ns) {
  for (;;) {
    const uint64_t now = base::MonotonicNanoseconds();
    if (now >= due_ns) return absl::DeadlineExceededError("timeout");
    pollfd wanted = {.fd = fd, .events = events, .revents = 0};
    if (::poll(&wanted, 1, static_cast<int>((due_ns - now) / 1'000'000 + 1)) > 0) {
      return absl::OkStatus();
    }
  }
}

absl::Status ConnectSocket(const addrinfo& address, uint64_t due_ns, base::UniqueFd& fd) {
  fd.Reset(::socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd) return SocketError("socket", errno);
  if (::connect(fd.get(), address.ai_addr, address.ai_addrlen) != 0 && errno != EINPROGRESS) {
    return SocketError("connect", errno);
  }
  if (absl::Status ready = AwaitSocket(fd.get(), POLLOUT, due_ns); !ready.ok()) return ready;
  int error = 0;
  socklen_t size = sizeof error;
  if (::getsockopt(fd.get(), SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  return error == 0 ? absl::OkStatus() : SocketError("connect", error);
}

absl::Status DialUrl(const base::Url& url, uint64_t due_ns, base::UniqueFd& fd) {
  if (base::MonotonicNanoseconds() >= due_ns) return absl::DeadlineExceededError("timeout");
  const std::string usual_port = url.scheme == "https" ? "443" : "80";
  const std::string port = url.port().empty() ? usual_port : url.port();
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* first = nullptr;
  if (const int error = ::getaddrinfo(url.hostname().c_str(), port.c_str(), &hints, &first)) {
    return absl::UnavailableError("lookup " + url.hostname() + ": " + ::gai_strerror(error));
  }
  absl::Status status;
  for (const addrinfo* address = first; address != nullptr; address = address->ai_next) {
    // A silent address leaves time for the next.
    const uint64_t now = std::min(base::MonotonicNanoseconds(), due_ns);
    status = ConnectSocket(*address, address->ai_next != nullptr ? (now + due_ns) / 2 : due_ns, fd);
    if (status.ok()) break;
  }
  ::freeaddrinfo(first);
  return status;
}

absl::Status SendAllBytes(int fd, std::string_view bytes, uint64_t due_ns) {
  while (!bytes.empty()) {
    if (absl::Status ready = AwaitSocket(fd, POLLOUT, due_ns); !ready.ok()) return ready;
    const ssize_t sent = ::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) return SocketError("write", errno);
    if (sent > 0) bytes.remove_prefix(static_cast<size_t>(sent));
  }
  return absl::OkStatus();
}

// `tls` may be null.
absl::StatusOr<std::string> ExchangeHttp(int fd, transport::TlsChannel* tls, std::string request,
                                         uint64_t due_ns) {
  std::string output;
  std::string input;
  const auto to_wire = [&](std::string_view bytes) { output += bytes; };
  const auto to_input = [&](std::string_view bytes) { input += bytes; };
  tls != nullptr ? tls->Begin(to_wire) : to_wire(request);
  std::string block(size_t{64} << 10U, '\0');
  for (;;) {
    if (tls != nullptr && tls->is_open() && !request.empty()) {
      const iovec piece = {request.data(), request.size()};
      tls->Write({&piece, 1}, to_wire);
      request.clear();
    }
    absl::Status status = SendAllBytes(fd, std::exchange(output, {}), due_ns);
    if (status.ok()) status = AwaitSocket(fd, POLLIN, due_ns);
    if (!status.ok()) return status;
    const ssize_t size = ::recv(fd, block.data(), block.size(), 0);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) continue;
    if (size < 0) return SocketError("read", errno);
    const std::string_view bytes(block.data(), static_cast<size_t>(size));
    bool is_closed = bytes.empty();
    if (tls == nullptr) {
      to_input(bytes);
    } else if (const auto end = tls->Read(bytes, to_input, to_wire)) {
      if (input.empty()) return absl::UnavailableError(end->error);
      is_closed = true;
    }
    if (input.size() > 2 * auth::kJwtBytesMax)
      return absl::UnavailableError("response is too large");
    http::Fetched fetched = http::ReadFetched(input, is_closed);
    if (fetched.state == http::Fetched::State::kIncomplete) continue;
    if (fetched.state == http::Fetched::State::kMalformed) {
      return absl::UnavailableError(input.empty() ? "EOF" : "malformed HTTP response");
    }
    if (!fetched.is_ok()) return absl::UnavailableError(fetched.status);
    return std::string(base::Trim(fetched.body));
  }
}

}  // namespace

absl::StatusOr<std::shared_ptr<const UrlSource>> UrlSource::Create(const ResolverOptions& options) {
  std::optional<base::Url> url =
      base::ParseUrl(options.url + (options.url.ends_with('/') ? "" : "/"));
  if (!url || (url->scheme != "http" && url->scheme != "https") || url->hostname().empty()) {
    return absl::InvalidArgumentError("the account resolver needs an http or https URL");
  }
  auto source = std::make_shared<UrlSource>();
  source->url_ = *std::move(url);
  if (source->url_.scheme == "http") return source;
  TlsOptions tls = options.tls;
  tls.verify = true;
  auto context = transport::TlsContext::Create(tls);
  if (!context.ok()) return context.status();
  source->tls_ = *std::move(context);
  return source;
}

std::string UrlSource::Request(std::string_view account) const {
  base::Url target;
  target.path = url_.path.empty() ? "/" : url_.path;
  target.query = url_.query;
  std::string request = "GET " + target.String() + std::string(account) +
                        " HTTP/1.1\r\nHost: " + url_.host +
                        "\r\nUser-Agent: martlet-server\r\nConnection: close\r\n";
  if (url_.has_user) {
    request +=
        "Authorization: Basic " + absl::Base64Escape(url_.user + ":" + url_.password) + "\r\n";
  }
  return request + "\r\n";
}

absl::StatusOr<std::string> UrlSource::Fetch(std::string_view account, uint64_t due_ns) const {
  base::UniqueFd fd;
  absl::Status status = DialUrl(url_, due_ns, fd);
  if (status.ok()) {
    std::optional<transport::TlsChannel> tls;
    if (tls_ != nullptr) tls.emplace(tls_, std::vector{url_.hostname()});
    auto body = ExchangeHttp(fd.get(), tls ? &*tls : nullptr, Request(account), due_ns);
    if (body.ok()) return body;
    status = body.status();
  }
  return absl::UnavailableError("could not fetch <" +
                                base::GoQuote(url_.Redacted() + std::string(account)) +
                                ">: " + std::string(status.message()));
}

}  // namespace martlet::control
