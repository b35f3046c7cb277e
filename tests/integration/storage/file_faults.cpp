// A library for LD_PRELOAD that logs the file calls below a directory and makes some of them fail.
//
//   FAULT_ROOT    the directory
//   FAULT_CALL    the number of the call that fails, from 1
//   FAULT_PATH    or: calls fail if their path contains this, while FAULT_ROOT.broken exists
//   FAULT_ERRNO   the error
#include <array>
#include <atomic>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <dlfcn.h>
#include <fcntl.h>
#include <string>
#include <unistd.h>

namespace {

std::string Setting(const char* name) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe)
  return value == nullptr ? "" : value;
}

std::string PathOf(int fd, const std::string& name) {
  if (name.starts_with('/')) return name;
  std::array<char, 4096> path{};
  const std::string link = "/proc/self/fd/" + std::to_string(fd);
  if (::readlink(link.c_str(), path.data(), path.size() - 1) < 0) return {};
  return path.data() + (name.empty() ? name : "/" + name);
}

bool Fails(const char* call, int fd, const char* name = "") {
  static std::atomic<int> calls;
  const std::string root = Setting("FAULT_ROOT");
  const std::string path = PathOf(fd, name);
  if (root.empty() || !path.starts_with(root)) return false;
  const bool fails = std::to_string(++calls) == Setting("FAULT_CALL") ||
                     (path.find(Setting("FAULT_PATH")) != path.npos &&
                      ::access((root + ".broken").c_str(), F_OK) == 0);
  std::fprintf(stderr, "%s %s %s\n", fails ? "FAULT" : "CALL", call, path.c_str());
  if (fails) errno = std::stoi(Setting("FAULT_ERRNO"));
  return fails;
}

}  // namespace

// The assembler name avoids a clash with the declarations of libc.
// NOLINTBEGIN(bugprone-macro-parentheses,misc-use-internal-linkage,readability-identifier-naming)
#define INTERCEPT(Result, symbol, parameters, arguments, fails)                           \
  Result Intercept_##symbol parameters __asm__(#symbol);                                  \
  Result Intercept_##symbol parameters {                                                  \
    if (fails) return -1;                                                                 \
    return reinterpret_cast<Result(*) parameters>(::dlsym(RTLD_NEXT, #symbol)) arguments; \
  }

INTERCEPT(int, open64, (const char* path, int flags, mode_t mode), (path, flags, mode),
          Fails("open", AT_FDCWD, path))
INTERCEPT(int, openat64, (int fd, const char* path, int flags, mode_t mode),
          (fd, path, flags, mode), Fails((flags & O_CREAT) != 0 ? "create" : "open", fd, path))
INTERCEPT(int, fstat64, (int fd, void* out), (fd, out), Fails("stat", fd))
INTERCEPT(int, fstatat64, (int fd, const char* path, void* out, int flags), (fd, path, out, flags),
          Fails("stat", fd, path))
INTERCEPT(ssize_t, pread64, (int fd, void* out, size_t bytes, off_t at), (fd, out, bytes, at),
          Fails("read", fd))
INTERCEPT(ssize_t, pwrite64, (int fd, const void* in, size_t bytes, off_t at), (fd, in, bytes, at),
          Fails("write", fd))
INTERCEPT(ssize_t, pwritev64v2, (int fd, const void* pieces, int count, off_t at, int flags),
          (fd, pieces, count, at, flags), Fails("write", fd))
INTERCEPT(ssize_t, getdents64, (int fd, void* out, size_t bytes), (fd, out, bytes),
          Fails("list", fd))
INTERCEPT(int, fsync, (int fd), (fd), Fails("sync", fd))
INTERCEPT(int, fdatasync, (int fd), (fd), Fails("sync", fd))
INTERCEPT(int, flock, (int fd, int operation), (fd, operation), Fails("lock", fd))
INTERCEPT(int, mkdir, (const char* path, mode_t mode), (path, mode),
          Fails("create", AT_FDCWD, path))
INTERCEPT(int, mkdirat, (int fd, const char* path, mode_t mode), (fd, path, mode),
          Fails("create", fd, path))
INTERCEPT(int, unlinkat, (int fd, const char* path, int flags), (fd, path, flags),
          Fails("remove", fd, path))
INTERCEPT(int, renameat, (int fd, const char* from, int to_fd, const char* to),
          (fd, from, to_fd, to), Fails("rename", fd, from))
// NOLINTEND(bugprone-macro-parentheses,misc-use-internal-linkage,readability-identifier-naming)
