#include "shard/socket_options.h"

#include <algorithm>
#include <cstdint>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

namespace martlet::shard {
namespace {

#ifndef TCP_RTO_MAX_MS
#define TCP_RTO_MAX_MS 44
#endif

// The kernel tries ever more seldom to send again what was lost: when a cut of three seconds is
// over, a connection may stand still for three more. Between servers it tries every second. It
// would also give up sooner then, after 13 s; but that is for the pings to do, as in the reference.
void HealSoon(int fd, std::chrono::nanoseconds stale) {
  constexpr int kRetryMs = 1000;
  // Linux 6.15 has it; before, all stays as it was.
  if (::setsockopt(fd, IPPROTO_TCP, TCP_RTO_MAX_MS, &kRetryMs, sizeof kRetryMs) != 0) return;
  const auto limit_ms = static_cast<unsigned>(std::clamp<int64_t>(
      std::chrono::ceil<std::chrono::milliseconds>(stale).count(), kRetryMs, INT32_MAX));
  ::setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &limit_ms, sizeof limit_ms);
}

// What waits inside the kernel delays each PING and PONG: on a slow link its usual megabytes would
// do so for minutes. What is on its way and not acknowledged does not count.
void KeepLittleUnsent(int fd) {
  constexpr int kBytes = 256 << 10;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &kBytes, sizeof kBytes);
}

}  // namespace

// By itself the kernel lets a connection that is never empty grow to megabytes in flight. To
// another host that covers the round trip; on the same host it only makes each byte leave the
// processor's cache and come back (1:1, 16 KiB: a quarter of the CPU). What it does not take waits
// here. The buffer of a Unix socket does not grow by itself, and this about doubles it.
void KeepSendBufferSmall(int fd) {
  constexpr int kBytes = 256 << 10;  // the kernel doubles it, for its own needs
  ::setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &kBytes, sizeof kBytes);
}

void FitForServer(int fd, std::chrono::nanoseconds ping_interval, int ping_max) {
  HealSoon(fd, ping_interval * (std::max(ping_max, 0) + 1));
  KeepLittleUnsent(fd);
}

void FitForLink(int fd, const Options& options) {
  const LeafOptions& leaves = options.leafnodes;
  FitForServer(fd, leaves.ping_interval.count() > 0 ? leaves.ping_interval : options.ping_interval,
               leaves.ping_max > 0 ? leaves.ping_max : options.ping_max);
}

}  // namespace martlet::shard
