// The instruction of a loop that waits for another core.
#pragma once

namespace martlet::base {

/// Briefly leaves the core's resources to its other hyper-thread.
inline void Pause() {
#if defined(__x86_64__) || defined(__i386__)
  __builtin_ia32_pause();  // the header of _mm_pause() is slow to compile
#elif defined(__aarch64__)
  asm volatile("isb" ::: "memory");  // "yield" does nothing on most cores
#endif
}

}  // namespace martlet::base
