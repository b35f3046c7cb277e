// The buffers that receives fill, with reference counts.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/kept_memory.h"
#include "base/pages.h"

namespace martlet::io {

/// A slab of buffers of equal size. A filled buffer goes to the handler of the receive, which may
/// keep it after the call. When the last user lets go, the buffer is spare again.
///
///   spare --Take()--> filled by the kernel --> handler, keepers --Release()--> spare
///
/// Ownership:  owns the slab, and outlives all users of its buffers.
/// Thread:     its loop's.
/// Bound:      the number of buffers. Only used ones take memory. The last one returned is used
///             next, because it is still in the cache.
class ReceiveBuffers {
 public:
  ReceiveBuffers() = default;
  ReceiveBuffers(const ReceiveBuffers&) = delete;
  ReceiveBuffers& operator=(const ReceiveBuffers&) = delete;

  /// Returns 0 or -errno. Called once; at most 32768 buffers. With huge pages a small message
  /// makes 2 MiB resident, and trimming returns nothing, because it would split them.
  int Open(unsigned count, size_t bytes, HugePages huge = HugePages::kOff);
  const base::PoolPages& pool() const { return slab_.pool(); }

  char* data(uint16_t id) const { return slab_.data() + size_t{id} * bytes_; }
  size_t bytes() const { return bytes_; }
  unsigned count() const { return count_; }
  unsigned spare() const { return static_cast<unsigned>(spare_.size()); }

  /// Returns the number of a spare buffer. REQUIRES: spare() > 0.
  uint16_t Take();
  /// Returns the memory of spare buffers to the system. They stay spare.
  void TrimSpare();
  /// The same for all buffers that nobody keeps. REQUIRES: none of them is being filled.
  void TrimUnkept();
  /// The reference count of a buffer. Every user keeps it, including the loop itself.
  base::KeptMemory& memory(uint16_t id) { return buffers_[id]; }

 private:
  struct Buffer : base::KeptMemory {
    ReceiveBuffers* owner;
    uint16_t id;
  };
  void GiveBack(size_t first, size_t count);

  base::Pages slab_;
  bool trims_ = true;
  unsigned count_ = 0;
  size_t bytes_ = 0;
  std::unique_ptr<Buffer[]> buffers_;
  std::vector<uint16_t> spare_;
};

}  // namespace martlet::io
