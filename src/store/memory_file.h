// A file that is on no disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "base/unique_fd.h"

namespace martlet::store {

/// Bytes of a MemoryFile that are used where they are. They outlive that object and its descriptor.
///
/// Ownership: their memory returns to the system with this object, unless LeaveInFile() was called.
class MappedBytes {
 public:
  ~MappedBytes();
  MappedBytes(const MappedBytes&) = delete;
  MappedBytes& operator=(const MappedBytes&) = delete;

  std::string_view view() const { return view_; }
  uint64_t offset() const { return offset_; }
  void LeaveInFile() { frees_ = false; }

 private:
  friend class MemoryFile;
  struct Mapping;

  MappedBytes(std::shared_ptr<const Mapping> mapping, uint64_t offset, size_t bytes);

  const std::shared_ptr<const Mapping> mapping_;
  const uint64_t offset_;
  const std::string_view view_;
  bool frees_ = true;
};

/// A memfd that only the server's own user may open. It begins with blocks, which are used in place
/// before and after an exec. The rest is written once, and then read once, both from its start to
/// its end. No call waits.
///
/// Thread: one.
/// Errors: where a function returns false or null, errno says why.
class MemoryFile {
 public:
  /// The first write makes the file.
  MemoryFile() = default;
  /// One that was written before an exec. REQUIRES: block_bytes <= bytes.
  MemoryFile(base::UniqueFd fd, uint64_t bytes, uint64_t block_bytes)
      : fd_(std::move(fd)),
        bytes_(bytes),
        block_bytes_(block_bytes),
        read_bytes_(block_bytes),
        freed_bytes_(block_bytes) {}

  /// -1: there is no file.
  int fd() const { return fd_.get(); }
  uint64_t bytes() const { return bytes_; }
  uint64_t block_bytes() const { return block_bytes_; }
  uint64_t unread_bytes() const { return bytes_ - read_bytes_; }

  /// Copies a block into the file. It fails once there is more than blocks.
  std::unique_ptr<MappedBytes> AddBlock(std::string_view bytes);
  /// Whether AddBlock() of this object has made them.
  bool Has(const MappedBytes& bytes) const;
  /// For a block of an earlier AddBlock(). The numbers are not trusted.
  std::unique_ptr<MappedBytes> MapBlock(uint64_t offset, uint64_t bytes);
  /// The same as a copy, for a process that has no address space left for the mapping.
  bool TakeBlock(uint64_t offset, uint64_t bytes, std::string& out);

  /// After a failure none of the bytes count.
  bool Append(std::string_view bytes);
  /// Replaces `out` with the next bytes, and returns their memory to the system.
  bool Take(uint64_t bytes, std::string& out);

 private:
  bool WriteAtEnd(std::string_view bytes);
  bool Read(uint64_t offset, uint64_t bytes, std::string& out) const;
  void Free(uint64_t offset, uint64_t bytes) const;
  bool CheckSize();
  bool CheckBlock(uint64_t offset, uint64_t bytes);
  bool Map(uint64_t offset, uint64_t bytes);

  base::UniqueFd fd_;
  uint64_t bytes_ = 0;
  uint64_t block_bytes_ = 0;
  uint64_t read_bytes_ = 0;
  uint64_t freed_bytes_ = 0;
  bool has_checked_size_ = false;
  std::shared_ptr<const MappedBytes::Mapping> mapping_;  // the latest
  std::shared_ptr<const char> identity_;                 // which its mappings share
};

}  // namespace martlet::store
