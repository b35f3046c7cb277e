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
#include "session/listener_table.h"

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

}  // namespace martlet::server
