// Journaled bytes that are not in their own files yet.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "store/disk.h"

namespace martlet::store {

/// Without a sync. It is no error if the file has gone.
bool WriteIfPresent(Disk& disk, const std::string& path, uint64_t offset, std::string_view bytes);

/// A log may keep small appends in memory and write them together, which spares each commit a
/// request. The journal has a copy here, so that it can write them itself before it drops its own:
/// the log may be busy then. Both write the same bytes to the same place, so either may come first.
///
/// Thread: one.
/// Bounds: kBytesMax in kFilesMax files, which a full disk's reserve has room for.
class LateWrites {
 public:
  static constexpr size_t kBytesMax = size_t{2} << 20;
  static constexpr size_t kFilesMax = 256;

  /// Whether Add() would take them now.
  bool Takes(const std::string& path, uint64_t offset, size_t bytes) const;
  /// False: it does not take them, and the caller must write them now.
  bool Add(const std::string& path, uint64_t offset, std::string_view bytes);
  /// The file has them, or needs them no more.
  void Forget(const std::string& path);
  /// Writes all, without a sync, except to files that have gone. What fails is dropped as well.
  bool WriteAll(Disk& disk);
  /// Whether WriteAll() is under way.
  bool is_writing() const { return is_writing_; }

 private:
  struct Range {
    uint64_t offset = 0;
    std::string bytes;
  };

  std::map<std::string, Range> by_path_;
  size_t bytes_ = 0;
  bool is_writing_ = false;
};

}  // namespace martlet::store
