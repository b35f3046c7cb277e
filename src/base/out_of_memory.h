// Ends the process with a message when memory, or something else that it needs, runs out.
#pragma once

#include <string_view>

namespace martlet::base {

/// After this call, an allocation that the system refuses (`ulimit -v`) ends the process with exit
/// code 1 and the reason on standard error. Callers in this code base cannot continue without the
/// memory. Without this call, mimalloc aborts silently.
void EndWhenMemoryRunsOut();

/// The same, for memory that was asked for in another way.
[[noreturn]] void EndWithoutMemory();
/// Ends the process with exit code 1 and `reason` on standard error, or reports a fault to the host
/// of an embedded server. It does not allocate.
[[noreturn]] void EndWithReason(std::string_view reason);
/// Has both call `instead` first, which must not allocate. Null: nothing.
void SetBeforeEnd(void (*instead)(std::string_view reason));

/// While this object lives, malloc() may return null in its thread, for callers that can continue
/// without the memory.
class AllocationsMayFail {
 public:
  AllocationsMayFail();
  ~AllocationsMayFail();
  AllocationsMayFail(const AllocationsMayFail&) = delete;
  AllocationsMayFail& operator=(const AllocationsMayFail&) = delete;

 private:
  const bool before_;
};

}  // namespace martlet::base
