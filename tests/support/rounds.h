// How often a randomized test repeats.
#pragma once

#include "base/fence.h"

namespace martlet {

/// `rounds` in the optimized build, which looks for the rare case. A tenth with a sanitizer, which
/// makes each round ten times slower and only needs to see each path.
template <class Count>
constexpr Count Rounds(Count rounds) {
#if defined(__SANITIZE_ADDRESS__) || defined(MARTLET_THREAD_SANITIZER)
  return rounds / 10;
#else
  return rounds;
#endif
}

}  // namespace martlet
