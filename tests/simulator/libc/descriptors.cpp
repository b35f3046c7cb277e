// Calls for any kind of descriptor, and files in memory.
#include <algorithm>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include "libc/wrap.h"
#include "os/chance.h"
#include "os/heap.h"

namespace martlet::simulator {

DECLARE_REAL(close, RealClose);
DECLARE_REAL(fcntl64, RealFcntl);
DECLARE_REAL(fstat, RealFstat);
DECLARE_REAL(ftruncate64, RealFtruncate);
DECLARE_REAL(memfd_create, RealMemfdCreate);
DECLARE_REAL(mmap64, RealMmap);
DECLARE_REAL(pread64, RealPread);
DECLARE_REAL(pwrite64, RealPwrite);
DECLARE_REAL(write, RealWrite);

namespace {

// A real one, because it gets mapped.
class MemoryFile final : public File {
 public:
  static constexpr Kind kKind = Kind::kMemory;

  MemoryFile(const char* name, unsigned flags) : File(kKind), fd_(RealMemfdCreate(name, flags)) {}

  int fd() const { return fd_; }
  static int64_t FromErrno(int64_t result) { return result < 0 ? -errno : result; }

  int64_t Write(std::string_view bytes) override {
    return FromErrno(RealWrite(fd_, bytes.data(), bytes.size()));
  }
  int64_t ReadAt(uint64_t offset, std::span<char> into) override {
    return FromErrno(RealPread(fd_, into.data(), into.size(), static_cast<off_t>(offset)));
  }
  int64_t WriteAt(uint64_t offset, std::string_view bytes) override {
    return FromErrno(RealPwrite(fd_, bytes.data(), bytes.size(), static_cast<off_t>(offset)));
  }
  int64_t Resize(uint64_t bytes) override {
    return FromErrno(RealFtruncate(fd_, static_cast<off_t>(bytes)));
  }
  struct stat Stat() const override {
    struct stat status = {};
    RealFstat(fd_, &status);
    return status;
  }
  void Close() override { RealClose(fd_); }

 private:
  const int fd_;
};

int StatOf(int fd, struct stat* status) {
  return With(fd, [&](const File& file) {
    *status = file.Stat();
    return 0;
  });
}

}  // namespace

WRAP(close, int, int fd) { return ToErrno(Process::Current().Close(fd)); }

WRAP(dup3, int, int fd, int to, int flags) {
  return With(fd, [&](File&) {
    Process::Current().OpenAs(to, {FileAt(fd), flags != 0});
    return to;
  });
}

WRAP(fcntl64, int, int fd, int command, int value) {
  Process& process = Process::Current();
  if (process.Lookup(fd) == nullptr) return ToErrno(-EBADF);
  switch (command) {
    case F_DUPFD_CLOEXEC:
      return process.Open(FileAt(fd));
    case F_GETFD:
      return process.Lookup(fd)->closes_on_exec ? FD_CLOEXEC : 0;
    case F_SETFD:
      process.Lookup(fd)->closes_on_exec = value != 0;
      return 0;
    case F_GETFL:
    case F_SETFL:
      return 0;
    default:
      return With<MemoryFile>(fd, [&](const MemoryFile& file) {
        return MemoryFile::FromErrno(RealFcntl(file.fd(), command, value));
      });
  }
}

WRAP(read, ssize_t, int fd, char* into, size_t bytes) {
  return With(fd, [&](File& file) { return file.Read({into, bytes}); });
}

WRAP(write, ssize_t, int fd, const char* from, size_t bytes) {
  MaybePreempt();
  return With(fd, [&](File& file) { return file.Write({from, bytes}); });
}

WRAP(writev, ssize_t, int fd, const iovec* parts, int count) {
  std::string bytes;
  for (const iovec& part : std::span(parts, parts + count))
    bytes.append(static_cast<const char*>(part.iov_base), part.iov_len);
  return ::write(fd, bytes.data(), bytes.size());
}

WRAP(pread64, ssize_t, int fd, char* into, size_t bytes, uint64_t offset) {
  return With(fd, [&](File& file) { return file.ReadAt(offset, {into, bytes}); });
}

WRAP(pwrite64, ssize_t, int fd, const char* from, size_t bytes, uint64_t offset) {
  return With(fd, [&](File& file) { return file.WriteAt(offset, {from, bytes}); });
}

WRAP(preadv64v2, ssize_t, int fd, const iovec* parts, int, off_t offset, int flags) {
  const bool is_cached = !OsChance().OneIn(4);
  if ((flags & RWF_NOWAIT) != 0 && !is_cached) return ToErrno(-EAGAIN);
  return ::pread(fd, parts->iov_base, parts->iov_len, offset);
}

WRAP(pwritev64v2, ssize_t, int fd, const iovec* parts, int, off_t offset, int flags) {
  const ssize_t written = ::pwrite(fd, parts->iov_base, parts->iov_len, offset);
  return written > 0 && (flags & RWF_DSYNC) != 0 && ::fdatasync(fd) != 0 ? -1 : written;
}

WRAP(ftruncate64, int, int fd, uint64_t bytes) {
  return With(fd, [&](File& file) { return file.Resize(bytes); });
}

WRAP(fallocate64, int, int fd, int mode, off_t offset, off_t bytes) {
  return With(fd, [&](File& file) -> int64_t {
    if (mode != 0) return -EOPNOTSUPP;
    return file.Resize(static_cast<uint64_t>(std::max(file.Stat().st_size, offset + bytes)));
  });
}

// The server only asks for sizes with it.
WRAP(lseek64, off_t, int fd, off_t, int from) {
  return With(fd,
              [&](const File& file) { return from == SEEK_END ? file.Stat().st_size : -ESPIPE; });
}

WRAP(fstat, int, int fd, struct stat* status) { return StatOf(fd, status); }
WRAP(fstat64, int, int fd, struct stat* status) { return StatOf(fd, status); }

WRAP(statx, int, int fd, const char*, int, unsigned, struct statx* status) {
  return With(fd, [&](const File& file) {
    *status = {.stx_mask = STATX_NLINK, .stx_nlink = static_cast<uint32_t>(file.Stat().st_nlink)};
    return 0;
  });
}

WRAP(ioctl, int) { return ToErrno(-ENOTTY); }
WRAP(isatty, int) { return 0; }
WRAP(fchmod, int) { return 0; }

WRAP(memfd_create, int, const char* name, unsigned flags) {
  return Process::Current().Open(std::make_shared<MemoryFile>(name, flags));
}

WRAP(mmap64, void*, void* address, size_t bytes, int access, int flags, int fd, off_t offset) {
  const std::shared_ptr<MemoryFile> file = fd < 0 ? nullptr : FileAt<MemoryFile>(fd);
  return RealMmap(address != nullptr ? address : NextMapping(bytes), bytes, access, flags,
                  file != nullptr ? file->fd() : -1, offset);
}

}  // namespace martlet::simulator
