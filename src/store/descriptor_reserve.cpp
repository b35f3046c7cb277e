#include "store/descriptor_reserve.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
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
  for (bool has_freed = false;;) {
    base::UniqueFd fd(::openat(directory_, path.c_str(), flags | O_CLOEXEC, kMode));
    const int error = errno;
    if (!fd && error == EINTR) continue;
    if (!fd && error == EMFILE && FreePlaceholder()) {
      has_freed = true;
      continue;
    }
    if (has_freed && fd) {
      const std::scoped_lock lock(mutex_);
      if (missing_ > 0) --missing_;
    } else if (has_freed) {
      Reclaim(fd);  // a file that does not exist must not leave the room to a connection
    }
    // An access time would make the next sync commit the file system's journal. Only a file's
    // owner may turn it off.
    if (fd && (flags & O_CREAT) == 0) (void)::fcntl(fd.get(), F_SETFL, flags | O_NOATIME);
    errno = error;
    return fd;
  }
}

bool DescriptorReserve::FreePlaceholder() {
  std::unique_lock lock(mutex_);
  refilled_.wait_for(lock, std::chrono::seconds(1),
                     [this] { return !placeholders_.empty() || missing_ == 0; });
  if (placeholders_.empty()) return false;
  ++missing_;
  placeholders_.pop_back();
  return true;
}

void DescriptorReserve::Reclaim(base::UniqueFd& fd) {
  if (missing_ == 0) return;
  const std::scoped_lock lock(mutex_);
  missing_ = std::min(missing_.load(), size_ - placeholders_.size());
  for (; missing_ > 0; --missing_) {
    base::UniqueFd placeholder(::fcntl(directory_, F_DUPFD_CLOEXEC, 0));
    if (!placeholder && fd && ::dup3(directory_, fd.get(), O_CLOEXEC) >= 0)
      placeholder.Reset(fd.Release());
    if (!placeholder) break;
    placeholders_.push_back(std::move(placeholder));
  }
  refilled_.notify_all();
}

void DescriptorReserve::Close(base::UniqueFd fd) {
  const int error = errno;
  // dup3() closes the file without a moment in which its number is free. That can wait for the
  // disk, so it comes before the lock.
  if (fd && ::dup3(directory_, fd.get(), O_CLOEXEC) >= 0) {
    const std::scoped_lock lock(mutex_);
    if (placeholders_.size() < size_) placeholders_.emplace_back(fd.Release());
    refilled_.notify_all();
  }
  fd.Reset();
  errno = error;
}

bool DescriptorReserve::IsLow(size_t opens) const {
  const std::scoped_lock lock(mutex_);
  return placeholders_.size() < size_ / 2 + opens;
}

}  // namespace martlet::store
