// A file that is on no disk.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "base/unique_fd.h"

namespace martlet::store {

/// A memfd that only the server's own user may open. It is written once, and then read once, both
/// from its start to its end. No call waits.
///
/// Thread: one.
/// Errors: where a function returns false, errno says why.
class MemoryFile {
 public:
  /// The first Append() makes the file.
  MemoryFile() = default;
  /// One that was written before an exec.
  MemoryFile(base::UniqueFd fd, uint64_t bytes) : fd_(std::move(fd)), bytes_(bytes) {}

  /// -1: there is no file.
  int fd() const { return fd_.get(); }
  uint64_t unread_bytes() const { return bytes_ - read_bytes_; }

  /// After a failure none of the bytes count.
  bool Append(std::string_view bytes);
  /// Replaces `out` with the next bytes, and returns their memory to the system.
  bool Take(uint64_t bytes, std::string& out);

 private:
  base::UniqueFd fd_;
  uint64_t bytes_ = 0;
  uint64_t read_bytes_ = 0;
  uint64_t freed_bytes_ = 0;
};

}  // namespace martlet::store
