#include "base/heap_trim.h"

#include <array>
#include <cstddef>
#include <cstdlib>

#if defined(__GLIBC__)
#include <malloc.h>
#endif

#include "base/guest.h"
#include "base/out_of_memory.h"

// Of mimalloc, which a program is linked with or not; nobody who includes base has to know. Weak:
// without it the addresses are null.
// NOLINTBEGIN(readability-identifier-naming): they are not ours
extern "C" {
[[gnu::weak]] void mi_collect(bool force) noexcept;
[[gnu::weak]] long mi_option_get(int option) noexcept;
[[gnu::weak]] void mi_option_set(int option, long value) noexcept;
}
// NOLINTEND(readability-identifier-naming)

namespace martlet::base {
namespace {

// How many milliseconds a freed page rests before the system gets it: decommit_delay of mimalloc
// 2.0, purge_delay of 2.1.
constexpr int kDelayOption = 15;
// Each has pages of its own, and there are enough of them to come from every segment.
constexpr size_t kProbeBytes = size_t{192} << 10U;
constexpr size_t kProbes = 64;

bool HasOwnMimalloc() {
  return HostOfThisThread() == nullptr && mi_option_get != nullptr && mi_option_set != nullptr;
}

void SetPagesRest(bool rest) {
  if (!HasOwnMimalloc()) return;
  static const long kUsualDelay = mi_option_get(kDelayOption);
  mi_option_set(kDelayOption, rest ? kUsualDelay : 0);
}

/// A collection of mimalloc 2 leaves pages that rest to be looked at when their segment is next
/// used, which in a quiet time is never (measured: 12 of 20 MiB stay). So the segments are used
/// here, with a delay of nothing.
void FlushSegments() {
  const ReturnPagesAtOnce at_once;
  const AllocationsMayFail they_may;
  std::array<void*, kProbes> probes{};
  for (void*& probe : probes) probe = std::malloc(kProbeBytes);  // never touched
  for (void* probe : probes) std::free(probe);
  mi_collect(true);
}

}  // namespace

ReturnPagesAtOnce::ReturnPagesAtOnce() { SetPagesRest(false); }
ReturnPagesAtOnce::~ReturnPagesAtOnce() { SetPagesRest(true); }

void KeepFreedPagesLonger() {
  constexpr long kDelayMs = 250;
  if (!HasOwnMimalloc()) return;
  const long delay_ms = mi_option_get(kDelayOption);
  if (delay_ms > 0 && delay_ms < kDelayMs) mi_option_set(kDelayOption, kDelayMs);
}

void TrimHeap() {
  if (HostOfThisThread() != nullptr) return;  // the heap belongs to that program
  if (mi_collect != nullptr) {
    mi_collect(true);
    if (HasOwnMimalloc()) FlushSegments();
    return;
  }
#if defined(__GLIBC__)
  // Beside another allocator, preloaded or a sanitizer's, the first call sets up glibc's own heap.
  // That is not thread-safe, so other threads wait for it here.
  [[maybe_unused]] static const int kFirstResult = malloc_trim(0);
  malloc_trim(0);
#endif
}

}  // namespace martlet::base
