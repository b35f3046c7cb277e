// How much work a randomized or exhaustive test does in each build.
#pragma once

#include "base/fence.h"

namespace martlet {

#if defined(__SANITIZE_ADDRESS__) || defined(MARTLET_THREAD_SANITIZER)
inline constexpr bool kSanitized = true;
#else
inline constexpr bool kSanitized = false;
#endif

/// `rounds` in the optimized build, which looks for the rare case. A tenth with a sanitizer, which
/// makes each round ten times slower and only needs to see each path.
template <class Count>
constexpr Count Rounds(Count rounds) {
  return kSanitized ? rounds / 10 : rounds;
}

/// The step of a test that tries every position. Odd, so that a sanitizer sees every alignment.
inline constexpr unsigned kStride = kSanitized ? 11 : 1;

}  // namespace martlet
