// Memory at the same addresses in every run and build, because they decide the order of hash
// tables.
#pragma once

#include <cstddef>

namespace martlet::simulator {

/// Later addresses do not depend on what was allocated so far.
void RestartHeap();

/// A free address for mmap(2).
void* NextMapping(size_t bytes);

}  // namespace martlet::simulator
