#include "store/trash.h"

#include <array>
#include <cerrno>
#include <cstdio>
#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>
#include <utility>

#include "base/clock.h"
#include "base/cpus.h"
#include "base/exceptions.h"

namespace martlet::store {

Trash::~Trash() {
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stops_ = true;
  }
  changed_.notify_one();
  thread_.join();
}

bool Trash::Take(const std::string& path) {
  std::unique_lock lock(mutex_);
  if (waiting_.size() >= kWaitingMax) return false;
  if (!thread_.joinable() && base::StartThread(thread_, [this] { Run(); }) != 0) return false;
  // The time keeps the names apart from those that an earlier run has left.
  if (names_ == 0) names_ = static_cast<uint64_t>(base::UnixNanoseconds());
  std::string name = std::string(kTrashDirectory) + "/" + std::to_string(++names_);
  lock.unlock();
  if (::renameat(directory_, path.c_str(), directory_, name.c_str()) != 0) return false;
  lock.lock();
  waiting_.push_back(std::move(name));
  changed_.notify_one();
  return true;
}

void Trash::Run() {
  base::NameThisThread("trash");
  for (;;) {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [&] { return stops_ || !waiting_.empty(); });
    if (stops_) return;
    const std::string path = std::move(waiting_.front());
    waiting_.pop_front();
    lock.unlock();
    Remove(path);
  }
}

void Trash::Remove(const std::string& path) {
  if (::unlinkat(directory_, path.c_str(), 0) == 0 || errno != EISDIR) return;
  base::UniqueFd fd = descriptors_.Open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW);
  if (!fd) return;
  alignas(dirent64) std::array<char, 8192> buffer;
  for (ssize_t bytes = 0;
       (bytes = ::getdents64(fd.get(), buffer.data(), buffer.size() - sizeof(dirent64))) > 0;) {
    for (ssize_t at = 0; at < bytes;) {
      const auto* const entry = reinterpret_cast<const dirent64*>(buffer.data() + at);
      (void)::unlinkat(fd.get(), entry->d_name, 0);  // refuses `.` and `..`
      at += entry->d_reclen;
    }
  }
  descriptors_.Close(std::move(fd));
  (void)::unlinkat(directory_, path.c_str(), AT_REMOVEDIR);
}

}  // namespace martlet::store
