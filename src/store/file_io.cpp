#include "store/file_io.h"

#include <sys/uio.h>
#include <unistd.h>

namespace martlet::store {

int64_t FileIo::Read(int fd, uint64_t offset, std::span<char> into) {
  return ::pread(fd, into.data(), into.size(), static_cast<off_t>(offset));
}

int64_t FileIo::Write(int fd, uint64_t offset, std::string_view bytes, bool durable) {
  if (!durable) return ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset));
  const iovec piece = {const_cast<char*>(bytes.data()), bytes.size()};
  return ::pwritev2(fd, &piece, 1, static_cast<off_t>(offset), RWF_DSYNC);
}

int64_t FileIo::SyncData(int fd) { return ::fdatasync(fd); }

FileIo& FileIo::Blocking() {
  static FileIo io;
  return io;
}

}  // namespace martlet::store
