#include "store/descriptor_reserve.h"

#include <cerrno>
#include <fcntl.h>
#include <unistd.h>
#include <utility>

namespace martlet::store {

DescriptorReserve::DescriptorReserve(int directory, size_t size) : directory_(directory) {
  Grow(size);
}

void DescriptorReserve::Grow(size_t more) {
  const std::scoped_lock lock(mutex_);
  size_ += more;
  placeholders_.reserve(size_);
  while (placeholders_.size() < size_) {
    base::UniqueFd fd(::fcntl(directory_, F_DUPFD_CLOEXEC, 0));
    if (!fd) break;
    placeholders_.push_back(std::move(fd));
  }
}

base::UniqueFd DescriptorReserve::Open(const std::string& path, int flags) {
  constexpr mode_t kMode = 0640;
  for (;;) {
    base::UniqueFd fd(::openat(directory_, path.c_str(), flags | O_CLOEXEC, kMode));
    if (!fd && errno == EINTR) continue;
    if (fd || errno != EMFILE) return fd;
    const std::scoped_lock lock(mutex_);
    if (placeholders_.empty()) return fd;
    placeholders_.pop_back();
  }
}

void DescriptorReserve::Close(base::UniqueFd fd) {
  const int error = errno;
  if (fd) {
    const std::scoped_lock lock(mutex_);
    // dup3() closes the file without a moment in which its number is free.
    if (placeholders_.size() < size_ && ::dup3(directory_, fd.get(), O_CLOEXEC) >= 0) {
      placeholders_.emplace_back(fd.Release());
    }
  }
  fd.Reset();
  errno = error;
}

bool DescriptorReserve::IsLow(size_t opens) const {
  const std::scoped_lock lock(mutex_);
  return placeholders_.size() < size_ / 2 + opens;
}

}  // namespace martlet::store
