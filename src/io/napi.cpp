#include "io/napi.h"

#include <cerrno>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace martlet::io {
namespace {

// Both structures are newer than the headers of Debian 12. With `prefer_busy_poll` the card's
// interrupts stay off during polling, if napi_defer_hard_irqs and gro_flush_timeout are set.

struct RingNapi {  // io_uring_napi
  uint32_t busy_poll_usec = 0;
  uint8_t prefer_busy_poll = 1;
  uint8_t reserved[11] = {};
};
static_assert(sizeof(RingNapi) == 16);
constexpr unsigned kRegisterNapi = 27;  // IORING_REGISTER_NAPI

struct EpollParams {  // epoll_params
  uint32_t busy_poll_usec = 0;
  uint16_t packets_per_poll = 0;  // 0: the kernel's default
  uint8_t prefer_busy_poll = 1;
  uint8_t reserved = 0;
};
static_assert(sizeof(EpollParams) == 8);
constexpr unsigned long kSetEpollParams = _IOW(0x8A, 0x01, EpollParams);  // EPIOCSPARAMS

}  // namespace

Arrival ArrivalOf(int fd) {
  Arrival arrival;  // a call that fails leaves its member as it is
  socklen_t bytes = sizeof arrival.cpu;
  ::getsockopt(fd, SOL_SOCKET, SO_INCOMING_CPU, &arrival.cpu, &bytes);
  bytes = sizeof arrival.queue;
  ::getsockopt(fd, SOL_SOCKET, SO_INCOMING_NAPI_ID, &arrival.queue, &bytes);
  return arrival;
}

int EnableRingBusyPoll(int ring_fd, uint32_t usec) {
  RingNapi napi = {.busy_poll_usec = usec};
  return ::syscall(SYS_io_uring_register, ring_fd, kRegisterNapi, &napi, 1) == 0 ? 0 : errno;
}

int EnableEpollBusyPoll(int epoll_fd, uint32_t usec) {
  EpollParams params = {.busy_poll_usec = usec};
  return ::ioctl(epoll_fd, kSetEpollParams, &params) == 0 ? 0 : errno;
}

}  // namespace martlet::io
