// Writes that are on the disk when they return.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>

#include <martlet/options.h>

namespace martlet::io {

/// Writes with RWF_DSYNC: one request, which the kernel can turn into one FUA write. A ring of its
/// own performs it, or a helper thread where there is no io_uring. The caller waits, but unlike in
/// a system call it learns that the disk hangs while it still does.
///
/// Thread: the one that created it.
class DurableWriter {
 public:
  /// Called on the waiting thread: with true when a write has taken longer than the patience, and
  /// with false when that write has ended.
  using OnStall = std::function<void(bool stalled)>;

  static std::unique_ptr<DurableWriter> Create(IoBackend backend, std::chrono::nanoseconds patience,
                                               OnStall on_stall);
  virtual ~DurableWriter() = default;

  /// Returns the number of bytes written, which may be fewer than given, or -errno.
  int64_t Write(int fd, uint64_t offset, std::string_view bytes);

 private:
  virtual void Start(int fd, uint64_t offset, std::string_view bytes) = 0;
  /// False: the write goes on.
  virtual bool Wait(std::chrono::nanoseconds timeout, int64_t& result) = 0;

  std::chrono::nanoseconds patience_{};
  OnStall on_stall_;
};

}  // namespace martlet::io
