#include "store/memory_file.h"

#include <cerrno>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

namespace martlet::store {

bool MemoryFile::Append(std::string_view bytes) {
  if (!fd_) {
    base::UniqueFd fd(::memfd_create("martlet-streams", MFD_CLOEXEC));
    if (!fd || ::fchmod(fd.get(), S_IRUSR | S_IWUSR) != 0) return false;
    fd_ = std::move(fd);
  }
  uint64_t end = bytes_;
  while (!bytes.empty()) {
    const ssize_t written =
        ::pwrite(fd_.get(), bytes.data(), bytes.size(), static_cast<off_t>(end));
    if (written < 0 && errno == EINTR) continue;
    if (written <= 0) return false;
    bytes.remove_prefix(static_cast<size_t>(written));
    end += static_cast<uint64_t>(written);
  }
  bytes_ = end;
  return true;
}

bool MemoryFile::Take(uint64_t bytes, std::string& out) {
  // Whole huge pages, of which the kernel would only clear a part.
  constexpr uint64_t kFreedTogether = uint64_t{2} << 20;
  struct stat status = {};
  // A size from the record must not decide alone how much is allocated.
  if (read_bytes_ == 0 && ::fstat(fd_.get(), &status) != 0) return false;
  if (bytes > unread_bytes() ||
      (read_bytes_ == 0 && static_cast<uint64_t>(status.st_size) < bytes_)) {
    errno = ENODATA;
    return false;
  }
  out.resize(bytes);
  for (size_t done = 0; done < bytes;) {
    const ssize_t got =
        ::pread(fd_.get(), out.data() + done, bytes - done, static_cast<off_t>(read_bytes_ + done));
    if (got < 0 && errno == EINTR) continue;
    if (got == 0) errno = ENODATA;
    if (got <= 0) return false;
    done += static_cast<size_t>(got);
  }
  read_bytes_ += bytes;
  const uint64_t end = read_bytes_ / kFreedTogether * kFreedTogether;
  if (end == freed_bytes_) return true;
  // If this fails, the memory returns when the file is closed.
  (void)::fallocate(fd_.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                    static_cast<off_t>(freed_bytes_), static_cast<off_t>(end - freed_bytes_));
  freed_bytes_ = end;
  return true;
}

}  // namespace martlet::store
