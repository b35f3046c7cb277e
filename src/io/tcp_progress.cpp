#include "io/tcp_progress.h"

#include <cstddef>
#include <linux/tcp.h>  // glibc's structure ends before tcpi_bytes_acked
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

namespace martlet::io {

uint64_t AcknowledgedBytes(int fd) {
  tcp_info info = {};
  socklen_t size = sizeof info;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return 0;
  constexpr size_t kNeeded = offsetof(tcp_info, tcpi_bytes_acked) + sizeof info.tcpi_bytes_acked;
  return size >= kNeeded ? info.tcpi_bytes_acked : 0;
}

uint64_t ReceivedBytes(int fd) {
  tcp_info info = {};
  socklen_t size = sizeof info;
  return ::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.tcpi_bytes_received : 0;
}

bool HasPeerClosed(int fd) {
  pollfd watched = {.fd = fd, .events = POLLRDHUP, .revents = 0};
  return ::poll(&watched, 1, 0) > 0 && (watched.revents & (POLLRDHUP | POLLHUP | POLLERR)) != 0;
}

TcpBacklog BacklogOf(int fd) {
  tcp_info info = {};
  socklen_t size = sizeof info;
  if (::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0) return {};
  TcpBacklog backlog = {.unsent_bytes = info.tcpi_notsent_bytes,
                        .round_trip_ns = uint64_t{info.tcpi_rtt} * 1000,
                        .retransmissions = info.tcpi_total_retrans};
  if (info.tcpi_notsent_bytes == 0 && info.tcpi_unacked == 0) return backlog;
  // A slow reader opens its window for a moment after each read, so the totals count as well.
  const bool is_closed = info.tcpi_snd_wnd < info.tcpi_snd_mss;
  const bool is_mostly_closed = info.tcpi_rwnd_limited > info.tcpi_busy_time / 2;
  const bool is_peer = is_closed || (is_mostly_closed && info.tcpi_retransmits == 0);
  backlog.limit = is_peer ? TcpBacklog::Limit::kPeer : TcpBacklog::Limit::kNetwork;
  return backlog;
}

}  // namespace martlet::io
