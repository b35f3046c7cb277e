#include "base/pages.h"

#include <array>
#include <bit>
#include <cerrno>
#include <climits>
#include <linux/mempolicy.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace martlet::base {
namespace {

char* MapAnonymous(size_t bytes, int flags = 0, int access = PROT_READ | PROT_WRITE) {
  void* const mapped = ::mmap(nullptr, bytes, access, MAP_PRIVATE | MAP_ANONYMOUS | flags, -1, 0);
  return mapped == MAP_FAILED ? nullptr : static_cast<char*>(mapped);
}

// Transparent huge pages begin only at multiples of their size.
char* MapTransparent(size_t bytes) {
  char* const begin = MapAnonymous(bytes + kHugePageBytes);
  if (begin == nullptr) return nullptr;
  const auto address = reinterpret_cast<uintptr_t>(begin);
  const size_t before = (kHugePageBytes - address % kHugePageBytes) % kHugePageBytes;
  if (before != 0) ::munmap(begin, before);
  ::munmap(begin + before + bytes, kHugePageBytes - before);
  ::madvise(begin + before, bytes, MADV_HUGEPAGE);  // a refusal only costs speed
  return begin + before;
}

// CAP_IPC_LOCK lifts the limit, but not in a user namespace, so it is tried. Address space without
// access counts against the limit and takes no memory.
bool CanLockMoreThan(size_t limit_bytes) {
  char* const probe = MapAnonymous(limit_bytes + 1, MAP_LOCKED | MAP_NORESERVE, PROT_NONE);
  if (probe == nullptr) return false;
  ::munmap(probe, limit_bytes + 1);
  return true;
}

}  // namespace

Pages::Pages(size_t bytes, HugePages huge) {
  if (huge == HugePages::kOff) {
    memory_ = {MapAnonymous(bytes), Unmap{bytes}};
    if (memory_ != nullptr) ::madvise(data(), bytes, MADV_NOHUGEPAGE);
    return;
  }
  const size_t count = (bytes + kHugePageBytes - 1) / kHugePageBytes;
  bytes = count * kHugePageBytes;
  if (huge == HugePages::kReserved) {
    constexpr int kFromPool = MAP_HUGETLB | std::countr_zero(kHugePageBytes) << MAP_HUGE_SHIFT;
    memory_ = {MapAnonymous(bytes, kFromPool), Unmap{bytes}};
    pool_ = {.wanted = count, .refused = memory_ == nullptr ? count : 0};
  }
  if (memory_ == nullptr) memory_ = {MapTransparent(bytes), Unmap{bytes}};
}

void Pages::Unmap::operator()(char* memory) const { ::munmap(memory, bytes); }

void Pages::SpreadOverNodes() {
  std::array<unsigned long, 16> nodes{};
  constexpr unsigned long kBits = sizeof nodes * CHAR_BIT;
  constexpr unsigned long kAllowed = MPOL_F_MEMS_ALLOWED;
  constexpr unsigned long kInTurn = MPOL_INTERLEAVE;
  if (::syscall(SYS_get_mempolicy, nullptr, nodes.data(), kBits, nullptr, kAllowed) != 0) return;
  ::syscall(SYS_mbind, data(), memory_.get_deleter().bytes, kInTurn, nodes.data(), kBits, 0U);
}

int PreferLocalMemory() {
  return ::syscall(SYS_set_mempolicy, MPOL_LOCAL, nullptr, 0UL) == 0 ? 0 : errno;
}

MemoryLock LockAllMemory() {
  rlimit limit{};
  ::getrlimit(RLIMIT_MEMLOCK, &limit);
  const rlimit raised = {.rlim_cur = limit.rlim_max, .rlim_max = limit.rlim_max};
  if (::setrlimit(RLIMIT_MEMLOCK, &raised) == 0) limit = raised;
  if (limit.rlim_cur != RLIM_INFINITY && !CanLockMoreThan(limit.rlim_cur)) {
    return {.error = ENOMEM, .limit_bytes = limit.rlim_cur};
  }
  // Without MCL_ONFAULT all stacks and all that the allocator has reserved would become resident.
  const bool locked = ::mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == 0;
  return {.error = locked ? 0 : errno, .limit_bytes = UINT64_MAX};
}

}  // namespace martlet::base
