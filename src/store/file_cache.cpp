#include "store/file_cache.h"

#include <cerrno>
#include <fcntl.h>
#include <unistd.h>

namespace martlet::store {

int FileCache::Entry::Acquire() {
  std::list<Entry*>& open = cache_.open_;
  if (fd_) {
    open.splice(open.end(), open, position_);
    return fd_.get();
  }
  while (!open.empty() && (open.size() >= cache_.capacity_ || cache_.reserve_.IsLow())) {
    open.front()->Evict();
  }
  base::UniqueFd fd = cache_.reserve_.Open(path_, flags_);
  if (!fd) return -1;
  flags_ &= ~(O_CREAT | O_TRUNC);
  position_ = open.insert(open.end(), this);
  fd_ = std::move(fd);
  return fd_.get();
}

bool FileCache::Entry::SetDirect(bool direct) {
  if (Acquire() < 0 || ::fcntl(fd_.get(), F_SETFL, direct ? O_DIRECT : 0) != 0) return false;
  flags_ = direct ? flags_ | O_DIRECT : flags_ & ~O_DIRECT;
  return true;
}

bool FileCache::Entry::Sync() {
  errno = std::exchange(sync_error_, 0);
  if (errno != 0 || Acquire() < 0) return false;
  needs_sync_ = false;
  return ::fdatasync(fd_.get()) == 0;
}

void FileCache::Entry::Evict() {
  if (std::exchange(needs_sync_, false) && ::fdatasync(fd_.get()) != 0) sync_error_ = errno;
  Close();
}

void FileCache::Entry::Close() {
  if (!fd_) return;
  cache_.open_.erase(position_);
  cache_.reserve_.Close(std::move(fd_));
}

}  // namespace martlet::store
