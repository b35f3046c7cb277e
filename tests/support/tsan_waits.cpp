// Tells the thread sanitizer of the acquire load that ends the wait for a std::latch or an atomic.
// From version 16 on, libstdc++ makes that load in its shared library, which is not instrumented.
#include <atomic>

#if _GLIBCXX_RELEASE >= 16
#include <sanitizer/tsan_interface.h>

namespace martlet {

using WaitArguments = std::__detail::__wait_args_base;
using WaitResult = std::__detail::__wait_result_type;

// The linker's --wrap gives these names their meaning.
WaitResult RealWait(void* address, WaitArguments& arguments) asm("__real_" WAIT_SYMBOL);
WaitResult WrappedWait(void* address, WaitArguments& arguments) asm("__wrap_" WAIT_SYMBOL);

WaitResult WrappedWait(void* address, WaitArguments& arguments) {
  const WaitResult result = RealWait(address, arguments);
  if (arguments._M_order != __ATOMIC_RELAXED) __tsan_acquire(address);
  return result;
}

}  // namespace martlet
#endif
