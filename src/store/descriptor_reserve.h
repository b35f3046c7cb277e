// File descriptors that the store keeps for itself.
#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <mutex>
#include <string>
#include <vector>

#include "base/unique_fd.h"

namespace martlet::store {

/// Opens files even when connections have used up the descriptors of the process. It holds
/// placeholders and closes one to make room. An accept on another thread may take that room
/// first. Then the next placeholder is used, and Reclaim() makes up for the loss.
///
/// Thread: any.
class DescriptorReserve {
 public:
  /// Paths are relative to `directory`, which outlives this.
  DescriptorReserve(int directory, size_t size);

  /// As openat(2), with errno.
  base::UniqueFd Open(const std::string& path, int flags);
  /// Closes the file, and keeps its descriptor if the reserve is not full. Preserves errno.
  void Close(base::UniqueFd fd);
  /// For each accepted connection. If the reserve has lost a descriptor and no other is free, it
  /// closes the connection and keeps that of `fd`. It never waits for the disk.
  void Reclaim(base::UniqueFd& fd);
  /// Whether more than half of the reserve is used, or would be if each of `opens` needed it.
  bool IsLow(size_t opens = 0) const;
  void Grow(size_t more);

 private:
  /// Returns false if there is none, and none comes back within a second.
  bool FreePlaceholder();

  const int directory_;
  mutable std::mutex mutex_;
  size_t size_ = 0;
  std::vector<base::UniqueFd> placeholders_;
  // Placeholders that were closed, and whose room no file has got. Changed under the mutex.
  std::atomic<size_t> missing_ = 0;
  std::condition_variable refilled_;
};

}  // namespace martlet::store
