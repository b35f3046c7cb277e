#include "failing_allocator.h"

#include <atomic>
#include <cstddef>
#include <dlfcn.h>
#include <new>
#include <string_view>
#include <sys/prctl.h>

namespace {

std::atomic<bool> shards_fail{false};

[[maybe_unused]] bool InShard() {
  char name[16] = {};
  ::prctl(PR_GET_NAME, name);
  return std::string_view(name).starts_with("shard-");
}

}  // namespace

void martlet::FailAllocationsOfShards(bool fail) { shards_fail = fail; }

#if !defined(__SANITIZE_ADDRESS__) && !defined(__SANITIZE_THREAD__)
// Calls the usual one, so that the usual operator delete fits.
void* operator new(size_t bytes) {  // NOLINT(misc-new-delete-overloads)
  static const auto kUsual = reinterpret_cast<void* (*)(size_t)>(::dlsym(RTLD_NEXT, "_Znwm"));
  if (shards_fail && InShard()) throw std::bad_alloc();
  return kUsual(bytes);
}
#endif
