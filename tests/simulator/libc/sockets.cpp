// Sockets and events. There is only TCP over IPv4, and no name resolves.
#include <algorithm>
#include <cstring>
#include <ifaddrs.h>
#include <linux/tcp.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "libc/wrap.h"
#include "os/socket.h"

namespace martlet::simulator {

DECLARE_REAL(getaddrinfo, RealGetAddrInfo);

namespace {

template <class Value>
int CopyOut(const Value& value, void* to, socklen_t* bytes) {
  *bytes = std::min<socklen_t>(*bytes, sizeof value);
  std::memcpy(to, &value, *bytes);
  return 0;
}

int CopyAddress(Socket::Endpoint endpoint, void* to, socklen_t* bytes) {
  if (endpoint.host == nullptr) return -ENOTCONN;
  return CopyOut(sockaddr_in{AF_INET, htons(endpoint.port), {htonl(endpoint.host->ip)}}, to, bytes);
}

int AwaitEvents(int fd, epoll_event* found, int room, Time timeout) {
  const Time deadline = timeout < 0 ? kNever : Now() + timeout;
  MaybePreempt();
  return With<Epoll>(fd, [&](Epoll& epoll) {
    return epoll.Await({found, found + room}, deadline);
  });
}

}  // namespace

WRAP(socket, int, int family, int type, int) {
  if (family != AF_INET || (type & ~(SOCK_CLOEXEC | SOCK_NONBLOCK)) != SOCK_STREAM)
    return ToErrno(-EAFNOSUPPORT);
  Process& process = Process::Current();
  return process.Open(std::make_shared<Socket>(process.host), (type & SOCK_CLOEXEC) != 0);
}

WRAP(bind, int, int fd, const sockaddr_in* address, socklen_t) {
  return With<Socket>(fd, [&](Socket& socket) { return socket.Bind(ntohs(address->sin_port)); });
}

WRAP(listen, int, int fd, int) {
  return With<Socket>(fd, [](Socket& socket) { return socket.Listen(); });
}

WRAP(accept4, int, int fd, void*, void*, int flags) {
  return With<Socket>(fd, [&](Socket& socket) {
    const std::shared_ptr<Socket> accepted = socket.Accept();
    if (accepted == nullptr) return socket.listens() ? -EAGAIN : -EINVAL;
    return Process::Current().Open(accepted, (flags & SOCK_CLOEXEC) != 0);
  });
}

WRAP(connect, int, int fd, const sockaddr_in* address, socklen_t) {
  return With<Socket>(fd, [&](Socket& socket) {
    return socket.Connect({Host::Find(ntohl(address->sin_addr.s_addr)), ntohs(address->sin_port)});
  });
}

WRAP(shutdown, int, int fd, int how) {
  return With<Socket>(fd, [&](Socket& socket) { return socket.Shutdown(how); });
}

WRAP(recv, ssize_t, int fd, char* into, size_t bytes, int flags) {
  return With<Socket>(fd, [&](Socket& socket) {
    return (flags & MSG_PEEK) != 0 ? socket.Peek({into, bytes}) : socket.Read({into, bytes});
  });
}

WRAP(send, ssize_t, int fd, const char* from, size_t bytes, int) {
  return ::write(fd, from, bytes);
}

WRAP(sendmsg, ssize_t, int fd, const msghdr* message, int) {
  return ::writev(fd, message->msg_iov, static_cast<int>(message->msg_iovlen));
}

WRAP(getsockname, int, int fd, void* address, socklen_t* bytes) {
  return With<Socket>(fd,
                      [&](Socket& socket) { return CopyAddress(socket.local(), address, bytes); });
}

WRAP(getpeername, int, int fd, void* address, socklen_t* bytes) {
  return With<Socket>(fd,
                      [&](Socket& socket) { return CopyAddress(socket.remote(), address, bytes); });
}

WRAP(setsockopt, int) { return 0; }

WRAP(getsockopt, int, int fd, int level, int option, void* value, socklen_t* bytes) {
  return With<Socket>(fd, [&](Socket& socket) {
    if (level == SOL_SOCKET && option == SO_ERROR) return CopyOut(socket.TakeError(), value, bytes);
    if (level != IPPROTO_TCP || option != TCP_INFO) return -ENOPROTOOPT;
    const tcp_info info = {.tcpi_rtt = static_cast<uint32_t>(socket.RoundTrip() / kMicrosecond),
                           .tcpi_bytes_acked = socket.acknowledged_bytes()};
    return CopyOut(info, value, bytes);
  });
}

WRAP(getaddrinfo, int, const char* host, const char* port, const addrinfo* hints, addrinfo** list) {
  addrinfo numeric = *hints;
  numeric.ai_flags |= AI_NUMERICHOST;
  return RealGetAddrInfo(host, port, &numeric, list);
}

WRAP(getifaddrs, int) { return ToErrno(-ENOSYS); }

WRAP(epoll_create1, int) { return Process::Current().Open(std::make_shared<Epoll>()); }

WRAP(epoll_ctl, int, int epoll_fd, int change, int fd, const epoll_event* event) {
  return With<Epoll>(epoll_fd, [&](Epoll& epoll) {
    const std::shared_ptr<File> file = FileAt(fd);
    return file == nullptr ? -EBADF : epoll.Control(change, fd, file, event);
  });
}

WRAP(epoll_wait, int, int fd, epoll_event* found, int room, int milliseconds) {
  return AwaitEvents(fd, found, room, milliseconds * kMillisecond);
}

WRAP(epoll_pwait2, int, int fd, epoll_event* found, int room, const timespec* timeout, void*) {
  return AwaitEvents(fd, found, room, timeout == nullptr ? -1 : ToTime(*timeout));
}

WRAP(eventfd, int) { return Process::Current().Open(std::make_shared<EventCounter>()); }

WRAP(eventfd_write, int, int fd, uint64_t count) {
  return ::write(fd, &count, sizeof count) < 0 ? -1 : 0;
}

}  // namespace martlet::simulator
