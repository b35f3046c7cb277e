#include "base/out_of_memory.h"

#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <new>
#include <string_view>
#include <unistd.h>
#include <utility>

#include "base/guest.h"

// Of mimalloc, as in heap_trim.cpp: null in a program without it.
// NOLINTBEGIN(readability-identifier-naming): it is not ours
extern "C" {
[[gnu::weak]] void mi_register_error(void (*handler)(int error, void* argument),
                                     void* argument) noexcept;
}
// NOLINTEND(readability-identifier-naming)

namespace martlet::base {

namespace {

std::atomic<void (*)()> without_memory = nullptr;

}  // namespace

void SetWithoutMemory(void (*instead)()) { without_memory = instead; }

void EndWithoutMemory() {
  if (const auto instead = without_memory.load()) instead();
  HaltIfGuest("out of memory");
  constexpr std::string_view kWhy =
      "martlet-server: out of memory: see ulimit -v, and the memory limit of the container\n";
  (void)!::write(STDERR_FILENO, kWhy.data(), kWhy.size());
  std::_Exit(1);
}

namespace {

thread_local bool may_fail = false;

void OnAllocatorError(int error, void* /*argument*/) {
  if (error == ENOMEM && !may_fail) EndWithoutMemory();
  // Its own answer to a broken heap, which this handler takes the place of.
  if (error == EFAULT) std::abort();
}

}  // namespace

AllocationsMayFail::AllocationsMayFail() : before_(std::exchange(may_fail, true)) {}
AllocationsMayFail::~AllocationsMayFail() { may_fail = before_; }

void EndWhenMemoryRunsOut() {
  std::set_new_handler(EndWithoutMemory);
  // Built as C, it does not know of the handler of `new`.
  if (mi_register_error != nullptr) mi_register_error(OnAllocatorError, nullptr);
}

}  // namespace martlet::base
