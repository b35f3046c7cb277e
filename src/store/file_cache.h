// The open files of the store.
#pragma once

#include <cstddef>
#include <list>
#include <string>
#include <utility>

#include "base/unique_fd.h"
#include "store/descriptor_reserve.h"

namespace martlet::store {

/// Lets any number of files share a bounded number of descriptors. The least recently used file is
/// closed, and opened again by its path when it is needed.
///
/// Thread:   one.
/// Lifetime: it outlives its entries.
/// Bounds:   `capacity` descriptors; fewer while the reserve is low.
class FileCache {
 public:
  class Entry {
   public:
    /// `flags` are those of open(2). O_CREAT and O_TRUNC apply only until it was opened once.
    Entry(FileCache& cache, std::string path, int flags)
        : cache_(cache), path_(std::move(path)), flags_(flags) {}
    ~Entry() { Close(); }
    Entry(const Entry&) = delete;
    Entry& operator=(const Entry&) = delete;

    const std::string& path() const { return path_; }
    /// Returns a descriptor that is valid until another entry is used, or -1 with errno.
    int Acquire();
    /// Turns O_DIRECT on or off, also for later descriptors.
    bool SetDirect(bool direct);
    /// Whether there are writes for the next Sync(). Such a file is synced before it is evicted:
    /// the kernel may forget the write error of a file that nobody has open.
    void set_needs_sync(bool needs_sync) { needs_sync_ = needs_sync; }
    /// fdatasync(2). Also fails, with errno, if the sync at an eviction has failed.
    bool Sync();

   private:
    void Evict();
    void Close();

    FileCache& cache_;
    const std::string path_;
    int flags_;
    base::UniqueFd fd_;
    std::list<Entry*>::iterator position_;  // while it is open
    bool needs_sync_ = false;
    int sync_error_ = 0;
  };

  FileCache(DescriptorReserve& reserve, size_t capacity) : reserve_(reserve), capacity_(capacity) {}

 private:
  DescriptorReserve& reserve_;
  const size_t capacity_;
  std::list<Entry*> open_;  // the least recently used one first
};

}  // namespace martlet::store
