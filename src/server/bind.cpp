#include "server/bind.h"

#include <cerrno>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string_view>
#include <sys/socket.h>
#include <thread>
#include <utility>

#include "base/go_text.h"
#include "base/net_address.h"

namespace martlet::server {
namespace {

constexpr std::chrono::milliseconds kRetryAfter{5};

absl::Status ErrnoStatus(std::string_view call) {
  return absl::UnavailableError(std::string(call) + ": " + base::GoErrno(errno));
}

}  // namespace

absl::StatusOr<Bound> Bind(const std::string& host, int port, std::chrono::milliseconds patience) {
  absl::StatusOr<base::SocketAddress> address = base::ResolveListen(host, port);
  if (!address.ok()) return address.status();
  const std::string where = session::ListenerAddress{.host = host, .port = port}.ErrorPrefix();
  base::UniqueFd fd(::socket(address->family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd) return ErrnoStatus(where + ": socket");
  const int on = 1;
  const int off = 0;
  ::setsockopt(fd.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  // Accepted sockets inherit it.
  ::setsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (address->family() == AF_INET6) {
    ::setsockopt(fd.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  }
  const auto give_up_at = std::chrono::steady_clock::now() + patience;
  while (::bind(fd.get(), address->get(), address->length) != 0) {
    if (errno != EADDRINUSE || std::chrono::steady_clock::now() >= give_up_at) {
      return ErrnoStatus(where + ": bind");
    }
    std::this_thread::sleep_for(kRetryAfter);
  }
  base::SocketAddress bound;
  if (::getsockname(fd.get(), bound.get(), &bound.length) != 0) return ErrnoStatus("getsockname");
  // A port that the kernel chose is lost when the socket stops listening for a while; one that was
  // asked for is not. Until that is done, the first socket keeps it.
  if (port <= 0) return Bind(host, bound.port(), patience);
  return Bound{std::move(fd), bound.port()};
}

absl::StatusOr<Bound> Bind(const session::ListenerAddress& address) {
  if (address.path.empty()) return Bind(address.host, address.port);
  // Longer than for a port, because it includes the turns of other servers that start.
  constexpr std::chrono::seconds kPatience{1};
  base::UniqueFd fd(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd) return ErrnoStatus(address.ErrorPrefix() + ": socket");
  absl::StatusOr<ops::SocketFile> file =
      ops::SocketFile::Bind(fd.get(), address.path, address.mode, kPatience);
  if (!file.ok()) {
    return absl::UnavailableError(address.ErrorPrefix() + ": " +
                                  std::string(file.status().message()));
  }
  return Bound{.fd = std::move(fd), .file = *std::move(file)};
}

}  // namespace martlet::server
