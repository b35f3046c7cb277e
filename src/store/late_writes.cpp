#include "store/late_writes.h"

#include <memory>
#include <utility>

namespace martlet::store {

bool LateWrites::Add(const std::string& path, uint64_t offset, std::string_view bytes) {
  if (bytes_ + bytes.size() > kBytesMax) return false;
  auto found = by_path_.find(path);
  if (found == by_path_.end()) {
    if (by_path_.size() == kFilesMax) return false;
    found = by_path_.emplace(path, Range{.offset = offset}).first;
  }
  Range& range = found->second;
  if (range.offset + range.bytes.size() != offset) return false;
  range.bytes += bytes;
  bytes_ += bytes.size();
  return true;
}

void LateWrites::Forget(const std::string& path) {
  if (const auto range = by_path_.extract(path)) bytes_ -= range.mapped().bytes.size();
}

bool LateWrites::WriteAll(Disk& disk) {
  bool written = true;
  bytes_ = 0;
  is_writing_ = true;
  for (const auto& [path, range] : std::exchange(by_path_, {})) {
    const std::unique_ptr<File> file = disk.Open(path, Disk::Mode::kExisting);
    written &= (file != nullptr && file->Write(range.offset, range.bytes)) || disk.IsMissing(path);
  }
  is_writing_ = false;
  return written;
}

}  // namespace martlet::store
