// Memory at the same addresses in every run and build, because they decide the order of hash
// tables.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

namespace martlet::simulator {

/// What one program has allocated and not freed.
struct HeapUse {
  int64_t blocks = 0;
  int64_t bytes = 0;
};
/// It lasts as long as the run.
HeapUse* NewHeapUse();

/// The addresses of the calls that hold the most blocks, for addr2line, in all programs so far.
std::string DescribeHeap();

/// While one exists, its thread allocates for the kernel: pages of files, and buffers of sockets.
struct KernelScope {
  KernelScope() { ++depth; }
  ~KernelScope() { --depth; }
  KernelScope(const KernelScope&) = delete;
  KernelScope& operator=(const KernelScope&) = delete;

  static inline thread_local int depth = 0;
};

/// Later addresses do not depend on what was allocated so far.
void RestartHeap();

/// A free address for mmap(2).
void* NextMapping(size_t bytes);

}  // namespace martlet::simulator
