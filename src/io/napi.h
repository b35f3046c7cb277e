// The receive queues of network cards: which one a socket uses, and polling them during a wait.
// Source: Documentation/networking/napi.rst of Linux.
#pragma once

#include <cstdint>

namespace martlet::io {

/// Where the kernel handled the last packet of a connection.
struct Arrival {
  int cpu = -1;        // -1: unknown
  uint32_t queue = 0;  // the NAPI id; 0: none that could be polled, as on loopback
};
Arrival ArrivalOf(int fd);

/// Makes each wait poll the queues of its sockets for `usec` before it sleeps. Needs Linux 6.9 and
/// no privileges. Returns 0 or errno.
int EnableRingBusyPoll(int ring_fd, uint32_t usec);
int EnableEpollBusyPoll(int epoll_fd, uint32_t usec);

}  // namespace martlet::io
