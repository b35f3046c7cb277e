// A library for LD_PRELOAD that refuses what a process asks of its host, and says so on standard
// error. It does not allocate, because the allocator calls it.
//
//   REFUSE_KIND    ring, thread, descriptor or mapping
//   REFUSE_FIRST   the number of the first request of that kind that fails, from 1
//   REFUSE_LAST    that of the last one
//   REFUSE_ROLE    if set, only a binary with this role in an upgrade is refused
//   SLOW_REOPEN    if set, an openat(2) that follows EMFILE is late, as on a busy host
//   HANG_FILE      while this file exists, syncs, writes and removals of files wait
//   SHORT_TIMERS   if set, POSIX timers run out after a second
//   NO_EXECVEAT    if set, fexecve(3) fails
//   POSSIBLE_CPUS  an affinity mask needs room for so many
#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <ctime>
#include <dlfcn.h>
#include <fcntl.h>
#include <string_view>
#include <sys/mman.h>
#include <unistd.h>

namespace {

const char* Setting(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
  return value == nullptr ? "" : value;
}

long NumberOf(const char* name) { return std::strtol(Setting(name), nullptr, 10); }
void Say(std::string_view line) { (void)!::write(STDERR_FILENO, line.data(), line.size()); }

bool Refuses(std::string_view kind, int error) {
  static std::atomic<long> requests;
  if (kind != Setting("REFUSE_KIND") ||
      !std::string_view(Setting("MARTLET_HANDOVER")).starts_with(Setting("REFUSE_ROLE"))) {
    return false;
  }
  const long number = ++requests;
  if (number < NumberOf("REFUSE_FIRST") || number > NumberOf("REFUSE_LAST")) return false;
  Say("REFUSED\n");
  errno = error;
  return true;
}

bool RefusesDescriptor() { return Refuses("descriptor", EMFILE); }

void AwaitDisk() {
  if (::access(Setting("HANG_FILE"), F_OK) != 0) return;
  Say("HANGS\n");
  while (::access(Setting("HANG_FILE"), F_OK) == 0) ::usleep(50'000);
}

}  // namespace

// The assembler name avoids a clash with the declarations of libc.
// NOLINTBEGIN(bugprone-macro-parentheses,misc-use-internal-linkage,readability-identifier-naming)
#define INTERCEPT(Result, symbol, ...)                     \
  Result Intercept_##symbol(__VA_ARGS__) __asm__(#symbol); \
  Result Intercept_##symbol(__VA_ARGS__)
#define REAL(symbol) reinterpret_cast<decltype(&Intercept_##symbol)>(::dlsym(RTLD_NEXT, #symbol))

INTERCEPT(int, io_uring_queue_init_params, unsigned entries, void* ring, void* parameters) {
  return Refuses("ring", ENOMEM) ? -ENOMEM
                                 : REAL(io_uring_queue_init_params)(entries, ring, parameters);
}
INTERCEPT(int, io_uring_register_buf_ring, void* ring, void* buffers, unsigned flags) {
  return Refuses("ring", ENOMEM) ? -ENOMEM : REAL(io_uring_register_buf_ring)(ring, buffers, flags);
}
INTERCEPT(int, pthread_create, void* thread, void* attributes, void* run, void* argument) {
  return Refuses("thread", EAGAIN) ? EAGAIN
                                   : REAL(pthread_create)(thread, attributes, run, argument);
}
INTERCEPT(void*, mmap64, void* at, size_t bytes, int access, int flags, int fd, off_t offset) {
  return Refuses("mapping", ENOMEM) ? MAP_FAILED
                                    : REAL(mmap64)(at, bytes, access, flags, fd, offset);
}
INTERCEPT(int, eventfd, unsigned count, int flags) {
  return RefusesDescriptor() ? -1 : REAL(eventfd)(count, flags);
}
INTERCEPT(int, epoll_create1, int flags) {
  return RefusesDescriptor() ? -1 : REAL(epoll_create1)(flags);
}
INTERCEPT(int, signalfd, int fd, void* signals, int flags) {
  return RefusesDescriptor() ? -1 : REAL(signalfd)(fd, signals, flags);
}
INTERCEPT(int, memfd_create, const char* name, unsigned flags) {
  return RefusesDescriptor() ? -1 : REAL(memfd_create)(name, flags);
}
INTERCEPT(int, socket, int family, int type, int protocol) {
  return RefusesDescriptor() ? -1 : REAL(socket)(family, type, protocol);
}
INTERCEPT(int, fcntl64, int fd, int command, long argument) {
  return command == F_DUPFD_CLOEXEC && RefusesDescriptor() ? -1
                                                           : REAL(fcntl64)(fd, command, argument);
}
INTERCEPT(int, openat64, int directory, const char* path, int flags, mode_t mode) {
  thread_local bool was_full = false;
  if (was_full && *Setting("SLOW_REOPEN") != '\0') ::usleep(30'000);
  const int fd = REAL(openat64)(directory, path, flags, mode);
  was_full = fd < 0 && errno == EMFILE;
  return fd;
}
INTERCEPT(int, fdatasync, int fd) {
  AwaitDisk();
  return REAL(fdatasync)(fd);
}
INTERCEPT(ssize_t, pwritev64v2, int fd, void* pieces, int count, off_t at, int flags) {
  AwaitDisk();
  return REAL(pwritev64v2)(fd, pieces, count, at, flags);
}
INTERCEPT(int, unlink, const char* path) {
  AwaitDisk();
  return REAL(unlink)(path);
}
INTERCEPT(int, fexecve, int fd, char* const* arguments, char* const* variables) {
  if (*Setting("NO_EXECVEAT") == '\0') return REAL(fexecve)(fd, arguments, variables);
  errno = ENOENT;
  return -1;
}
INTERCEPT(int, timer_settime, timer_t timer, int flags, const itimerspec* times, void* before) {
  itimerspec own = *times;
  if (*Setting("SHORT_TIMERS") != '\0') own.it_value.tv_sec = 1;
  return REAL(timer_settime)(timer, flags, &own, before);
}
INTERCEPT(int, sched_getaffinity, pid_t thread, size_t bytes, void* mask) {
  if (static_cast<long>(8 * bytes) >= NumberOf("POSSIBLE_CPUS"))
    return REAL(sched_getaffinity)(thread, bytes, mask);
  errno = EINVAL;
  return -1;
}
// NOLINTEND(bugprone-macro-parentheses,misc-use-internal-linkage,readability-identifier-naming)
