#include "transport/blocking_socket.h"

#include <algorithm>
#include <cerrno>
#include <climits>
#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include "base/go_text.h"

namespace martlet::transport {
namespace {

absl::Status SocketCallError(const std::string& call, int error) {
  const std::string text = call + ": " + base::GoErrno(error);
  return IsShortage(error) ? absl::ResourceExhaustedError(text) : absl::UnavailableError(text);
}

// EADDRNOTAVAIL means that no local port is free, or that the host has no address of that family.
// UDP has other ports, and its connect sends nothing.
bool LacksSourceAddress(const addrinfo& address) {
  const base::UniqueFd probe(::socket(address.ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return probe && ::connect(probe.get(), address.ai_addr, address.ai_addrlen) != 0 &&
         errno == EADDRNOTAVAIL;
}

}  // namespace

bool IsShortage(int error) {
  return error == EMFILE || error == ENFILE || error == ENOMEM || error == ENOBUFS;
}

absl::Status BlockingSocket::PeerErrorUnlessShort(const std::string& text) {
  const base::UniqueFd probe(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const int error = probe ? 0 : errno;
  return IsShortage(error) ? SocketCallError(text, error) : absl::UnavailableError(text);
}

absl::Status BlockingSocket::Connect(const std::string& host, const std::string& port) {
  if (Clock::now() >= deadline_) return absl::DeadlineExceededError("timeout");
  addrinfo hints = {};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_NUMERICSERV;
  addrinfo* first = nullptr;
  errno = 0;
  if (const int result = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &first)) {
    // Without a descriptor, glibc may call the name unknown.
    const int error = result == EAI_MEMORY ? ENOMEM : errno;
    if (IsShortage(error)) return SocketCallError("lookup " + host, error);
    return PeerErrorUnlessShort("lookup " + host + ": " + ::gai_strerror(result));
  }
  absl::Status status;
  Clock::duration left = peer_timeout_;
  for (const addrinfo* address = first; address != nullptr; address = address->ai_next) {
    // A silent address leaves time for the next.
    const Clock::duration share = address->ai_next != nullptr ? left / 2 : left;
    status = ConnectTo(*address, share);
    if (!absl::IsUnavailable(status)) break;
    if (status.message() == "timeout") left -= share;
  }
  ::freeaddrinfo(first);
  return status;
}

absl::Status BlockingSocket::ConnectTo(const addrinfo& address, Clock::duration timeout) {
  fd_.Reset();  // it may have been the last descriptor
  fd_.Reset(::socket(address.ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!fd_) return SocketCallError("socket", errno);
  int error = ::connect(fd_.get(), address.ai_addr, address.ai_addrlen) == 0 ? 0 : errno;
  if (error == EAGAIN || (error == EADDRNOTAVAIL && !LacksSourceAddress(address)))
    return absl::ResourceExhaustedError("connect: " + base::GoErrno(error));
  if (error == EINPROGRESS) {
    peer_deadline_ = Clock::now() + timeout;
    if (absl::Status ready = Await(POLLOUT); !ready.ok()) return ready;
    socklen_t size = sizeof error;
    if (::getsockopt(fd_.get(), SOL_SOCKET, SO_ERROR, &error, &size) != 0) error = errno;
  }
  return error == 0 ? absl::OkStatus() : SocketCallError("connect", error);
}

absl::Status BlockingSocket::Await(short events) const {
  for (;;) {
    const Clock::time_point now = Clock::now();
    if (now >= deadline_) return absl::DeadlineExceededError("timeout");
    const auto left =
        std::chrono::ceil<std::chrono::milliseconds>(std::min(deadline_, peer_deadline_) - now);
    pollfd wanted = {.fd = fd_.get(), .events = events, .revents = 0};
    const int ready =
        ::poll(&wanted, 1, static_cast<int>(std::clamp<int64_t>(left.count(), 0, INT_MAX)));
    if (ready > 0) return absl::OkStatus();
    if (ready < 0 && errno != EINTR)
      return absl::ResourceExhaustedError("poll: " + base::GoErrno(errno));
    if (ready == 0 && now >= peer_deadline_) return absl::UnavailableError("timeout");
  }
}

absl::Status BlockingSocket::Send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t sent = ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno != EAGAIN && errno != EINTR) return SocketCallError("write", errno);
    peer_deadline_ = Clock::now() + peer_timeout_;
    if (sent > 0) {
      bytes.remove_prefix(static_cast<size_t>(sent));
    } else if (absl::Status ready = Await(POLLOUT); !ready.ok()) {
      return ready;
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> BlockingSocket::Receive() {
  char block[size_t{64} << 10U];
  for (;;) {
    if (absl::Status ready = Await(POLLIN); !ready.ok()) return ready;
    const ssize_t size = ::recv(fd_.get(), block, sizeof block, 0);
    if (size >= 0) return std::string(block, static_cast<size_t>(size));
    if (errno != EAGAIN && errno != EINTR) return SocketCallError("read", errno);
  }
}

}  // namespace martlet::transport
