#include "ops/socket_file.h"

#include <cerrno>
#include <climits>
#include <cstdlib>
#include <fcntl.h>
#include <string_view>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>

#include "base/go_text.h"
#include "base/open_file.h"
#include "base/unique_fd.h"
#include "base/unix_socket.h"

namespace martlet::ops {
namespace {

absl::Status SocketFileError(std::string_view what) {
  const int error = errno;
  return absl::FailedPreconditionError(std::string(what) + ": " + base::GoErrno(error));
}

// Servers that start together take turns from looking at the path until they have bound it. Else
// both could find a stale file, and the second would remove the new one of the first. The lock is
// on a file of its own, because anybody who can read the directory could hold one on that.
class BindLock {
 public:
  explicit BindLock(const std::string& socket_path) : path_(socket_path + ".martlet-lock") {}
  ~BindLock() {
    if (fd_) ::unlink(path_.c_str());
  }
  BindLock(const BindLock&) = delete;
  BindLock& operator=(const BindLock&) = delete;

  /// kUnavailable: another server has it.
  absl::Status Take() {
    base::UniqueFd fd = base::OpenToWrite(path_, O_RDWR | O_CREAT | O_NOFOLLOW | O_NONBLOCK, 0600);
    if (!fd) return SocketFileError("cannot create " + path_);
    const bool locked = ::flock(fd.get(), LOCK_EX | LOCK_NB) == 0;
    if (!locked && errno != EWOULDBLOCK) return SocketFileError("cannot lock " + path_);
    // Its last holder may have removed it since it was opened.
    struct stat opened {};
    if (!locked || ::fstat(fd.get(), &opened) != 0 || opened.st_nlink == 0) {
      return absl::UnavailableError("another server is starting on this socket");
    }
    fd_ = std::move(fd);
    return absl::OkStatus();
  }

 private:
  const std::string path_;
  base::UniqueFd fd_;
};

const char* KindOfFile(mode_t mode) {
  if (S_ISREG(mode)) return "a regular file";
  if (S_ISDIR(mode)) return "a directory";
  return S_ISLNK(mode) ? "a symbolic link" : "a special file";
}

// kUnavailable: the socket is in use.
absl::Status RemoveStaleSocket(const std::string& path, const base::SocketAddress& address) {
  struct stat there {};
  if (::lstat(path.c_str(), &there) != 0) {
    return errno == ENOENT ? absl::OkStatus() : SocketFileError("lstat");
  }
  if (!S_ISSOCK(there.st_mode)) {
    return absl::FailedPreconditionError(std::string(KindOfFile(there.st_mode)) +
                                         " is in the way: remove it or choose another path");
  }
  // A stream socket would also be refused by a server that has bound the path and does not listen
  // yet. A datagram socket gets EPROTOTYPE from any stream socket, which does not notice it.
  const base::UniqueFd probe(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (!probe) return SocketFileError("socket");
  if (::connect(probe.get(), address.get(), address.length) == 0 || errno == EPROTOTYPE) {
    return absl::UnavailableError("another process is using this socket");
  }
  if (errno != ECONNREFUSED && errno != ENOENT) {
    return SocketFileError("cannot tell whether the socket there is in use");
  }
  if (::unlink(path.c_str()) == 0 || errno == ENOENT) return absl::OkStatus();
  return SocketFileError("cannot remove the stale socket");
}

}  // namespace

SocketFile& SocketFile::operator=(SocketFile&& other) noexcept {
  Remove();
  place_ = std::exchange(other.place_, {});
  return *this;
}

absl::StatusOr<SocketFile> SocketFile::Bind(int fd, const std::string& path, uint32_t mode,
                                            std::chrono::milliseconds patience) {
  const auto give_up_at = std::chrono::steady_clock::now() + patience;
  for (;;) {
    absl::StatusOr<SocketFile> file = BindOnce(fd, path, mode);
    if (!absl::IsUnavailable(file.status()) || std::chrono::steady_clock::now() >= give_up_at) {
      return file;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(5));
  }
}

absl::StatusOr<SocketFile> SocketFile::BindOnce(int fd, const std::string& path, uint32_t mode) {
  const base::SocketAddress address = base::UnixAddress(path);
  BindLock lock(path);
  if (absl::Status taken = lock.Take(); !taken.ok()) return taken;
  if (absl::Status removed = RemoveStaleSocket(path, address); !removed.ok()) return removed;
  // Linux gives the file the socket's mode minus the umask. The umask itself must stay, because it
  // belongs to all threads of the process.
  if (::fchmod(fd, mode) != 0) return SocketFileError("fchmod");
  if (::bind(fd, address.get(), address.length) != 0) return SocketFileError("bind");

  // Through a descriptor, so that chmod cannot follow a link that has replaced the file.
  const base::UniqueFd created(::open(path.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC));
  struct stat facts {};
  if (!created || ::fstat(created.get(), &facts) != 0) return SocketFileError("open");
  if (!S_ISSOCK(facts.st_mode) || facts.st_nlink != 1) {
    return absl::FailedPreconditionError("another process has replaced the new socket");
  }
  char absolute[PATH_MAX];  // a program around the server may change its working directory
  SocketFile file({::realpath(path.c_str(), absolute) != nullptr ? absolute : path, facts.st_dev,
                   facts.st_ino});
  const std::string by_descriptor = "/proc/self/fd/" + std::to_string(created.get());
  if ((facts.st_mode & ALLPERMS) != mode && ::chmod(by_descriptor.c_str(), mode) != 0) {
    return SocketFileError("chmod " + by_descriptor);
  }
  return file;
}

void SocketFile::Remove() {
  const Place place = std::exchange(place_, {});
  struct stat there {};
  if (!place.path.empty() && ::lstat(place.path.c_str(), &there) == 0 &&
      there.st_dev == place.device && there.st_ino == place.inode) {
    ::unlink(place.path.c_str());
  }
}

}  // namespace martlet::ops
