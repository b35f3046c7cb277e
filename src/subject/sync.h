// How the lock-free parts of the index reach shared memory.
#pragma once

#include <atomic>

#include "base/fence.h"

namespace martlet::subject {

/// The atomics for production. The model checker of the tests substitutes its own, which stop at
/// every access and hand out every value that the memory model allows.
struct StdSync {
  template <class T>
  using Atomic = std::atomic<T>;

  /// For figures on which nothing depends.
  template <class T>
  using Tally = std::atomic<T>;

  /// Sequentially consistent.
  static void FullFence() { base::FullFence(); }
};

}  // namespace martlet::subject
