// The functions that glibc 2.34 lacks, for the programs of the tarball. The server calls the first;
// the static libstdc++ and libcrypt call the others.
#include <cerrno>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <ctime>
#include <span>
#include <sys/epoll.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

// NOLINTBEGIN(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
extern "C" {

int epoll_pwait2(int fd, epoll_event* events, int room, const timespec* timeout,
                 const sigset_t* mask) {
  constexpr size_t kKernelMaskBytes = 8;
  return static_cast<int>(
      ::syscall(SYS_epoll_pwait2, fd, events, room, timeout, mask, kKernelMaskBytes));
}

void arc4random_buf(void* buffer, size_t bytes) noexcept {
  for (std::span rest(static_cast<char*>(buffer), bytes); !rest.empty();) {
    const ssize_t filled = ::getrandom(rest.data(), rest.size(), 0);
    if (filled < 0 && errno != EINTR) std::abort();  // as glibc does: callers check nothing
    if (filled > 0) rest = rest.subspan(static_cast<size_t>(filled));
  }
}

uint32_t arc4random() noexcept {
  uint32_t value = 0;
  arc4random_buf(&value, sizeof value);
  return value;
}

}  // extern "C"
// NOLINTEND(readability-identifier-naming,readability-inconsistent-declaration-parameter-name)
