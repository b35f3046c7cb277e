#include "store/file_io.h"

#include <cerrno>
#include <pthread.h>
#include <sys/uio.h>
#include <unistd.h>
#include <vector>

namespace martlet::store {

int64_t FileIo::Read(int fd, uint64_t offset, std::span<char> into) {
  return ::pread(fd, into.data(), into.size(), static_cast<off_t>(offset));
}

int64_t FileIo::Write(int fd, uint64_t offset, std::string_view bytes, bool durable) {
  if (!durable) return ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset));
  const iovec piece = {const_cast<char*>(bytes.data()), bytes.size()};
  ssize_t written = ::pwritev2(fd, &piece, 1, static_cast<off_t>(offset), RWF_DSYNC);
  if (written >= 0 || errno != EOPNOTSUPP) return written;
  // qemu-user, which runs containers of another architecture, has no flags for writes.
  written = ::pwrite(fd, bytes.data(), bytes.size(), static_cast<off_t>(offset));
  return written > 0 && ::fdatasync(fd) != 0 ? -1 : written;
}

int64_t FileIo::SyncData(int fd) { return ::fdatasync(fd); }

// Not std::thread, whose stacks of 8 MiB would count against `ulimit -v` and `-d`.
void FileIo::SyncTogether(std::span<FileSync> syncs) {
  constexpr size_t kStackBytes = size_t{256} << 10;
  const auto run = [](void* argument) -> void* {
    FileSync& sync = *static_cast<FileSync*>(argument);
    sync.error = ::fdatasync(sync.fd) == 0 ? 0 : errno;
    return nullptr;
  };
  std::vector<pthread_t> threads(syncs.size());
  Call([&] {
    pthread_attr_t attributes;
    ::pthread_attr_init(&attributes);
    ::pthread_attr_setstacksize(&attributes, kStackBytes);
    size_t started = 0;
    while (started + 1 < syncs.size() &&
           ::pthread_create(&threads[started], &attributes, run, &syncs[started]) == 0)
      ++started;
    for (FileSync& sync : syncs.subspan(started)) run(&sync);
    while (started > 0) ::pthread_join(threads[--started], nullptr);
    return ::pthread_attr_destroy(&attributes);
  });
}

FileIo& FileIo::Blocking() {
  static FileIo io;
  return io;
}

}  // namespace martlet::store
