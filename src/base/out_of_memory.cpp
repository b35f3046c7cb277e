#include "base/out_of_memory.h"

#include <atomic>
#include <cerrno>
#include <cstdlib>
#include <new>
#include <string_view>
#include <sys/uio.h>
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

std::atomic<void (*)(std::string_view)> before_end = nullptr;

}  // namespace

void SetBeforeEnd(void (*instead)(std::string_view)) { before_end = instead; }

void EndWithReason(std::string_view reason) {
  if (const auto instead = before_end.load()) instead(reason);
  HaltIfGuest(reason);
  const auto part = [](std::string_view text) {
    return iovec{const_cast<char*>(text.data()), text.size()};
  };
  const iovec line[] = {part("martlet-server: "), part(reason), part("\n")};
  (void)!::writev(STDERR_FILENO, line, std::size(line));
  std::_Exit(1);
}

void EndWithoutMemory() {
  HaltIfGuest("out of memory");
  EndWithReason("out of memory: see ulimit -v and -d, and the memory limit of the container");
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
