// Frees the space of deleted files in the background.
#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <string>
#include <thread>

#include "store/descriptor_reserve.h"

namespace martlet::store {

/// What is in this directory counts as deleted, and a start removes it.
inline constexpr const char* kTrashDirectory = "deleted";

/// Unlinking a file takes time in proportion to its size, and a directory to its files. Renaming
/// does not, so the caller only moves them into kTrashDirectory and a thread removes them there.
///
/// Thread: any, beside its own, which starts with the first Take().
/// Bound:  kWaitingMax names; then Take() refuses, as it does if its thread cannot start.
/// Errors: what cannot be removed, or is not by the time of the destruction, waits for a start.
class Trash {
 public:
  /// Paths are relative to `directory`. It and the reserve outlive this.
  Trash(int directory, DescriptorReserve& descriptors)
      : directory_(directory), descriptors_(descriptors) {}
  ~Trash();
  Trash(const Trash&) = delete;
  Trash& operator=(const Trash&) = delete;

  /// A file, or a directory of files. False: it stays where it is.
  bool Take(const std::string& path);

 private:
  static constexpr size_t kWaitingMax = size_t{1} << 16;

  void Run();
  void Remove(const std::string& path);

  const int directory_;
  DescriptorReserve& descriptors_;
  std::mutex mutex_;  // for all below
  uint64_t names_ = 0;
  std::deque<std::string> waiting_;
  bool stops_ = false;
  std::condition_variable changed_;
  std::thread thread_;
};

}  // namespace martlet::store
