// Memory straight from the kernel: the size of its pages, its NUMA node, and locking it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include <martlet/options.h>

namespace martlet::base {

inline constexpr size_t kHugePageBytes = size_t{2} << 20U;

/// A count of huge pages that were asked for from the kernel's reserved pool.
struct PoolPages {
  size_t wanted = 0;
  size_t refused = 0;

  PoolPages& operator+=(const PoolPages& more) {
    wanted += more.wanted;
    refused += more.refused;
    return *this;
  }
};

/// Zeroed memory. Only the pages that are touched become resident.
///
/// Ownership:  owns the mapping; can be moved.
/// Errors:     data() is null if there is no memory. If the reserved pool is too small, kReserved
///             works like kTry, and pool() says so.
/// Source:     mmap(2), madvise(2), mbind(2).
class Pages {
 public:
  Pages() = default;
  /// With kOff the pages are small, even where huge ones are the host's default.
  Pages(size_t bytes, HugePages huge);

  char* data() const { return memory_.get(); }
  const PoolPages& pool() const { return pool_; }
  /// Takes the pages that are not touched yet from all NUMA nodes in turn. A refusal is ignored,
  /// because it only costs speed.
  void SpreadOverNodes();

 private:
  struct Unmap {
    size_t bytes;
    void operator()(char* memory) const;
  };

  std::unique_ptr<char, Unmap> memory_{nullptr, Unmap{0}};
  PoolPages pool_;
};

/// Makes the calling thread take memory from the node that it runs on, whatever policy it has
/// inherited. Returns 0 or errno.
int PreferLocalMemory();

struct MemoryLock {
  int error = 0;             // errno; 0: the memory is locked
  uint64_t limit_bytes = 0;  // RLIMIT_MEMLOCK; UINT64_MAX: none
};
/// Locks each page of the process from its first use on. Refuses if a finite limit applies, because
/// then the lock could succeed and a later allocation fail.
MemoryLock LockAllMemory();

}  // namespace martlet::base
