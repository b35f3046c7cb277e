// How much memory this process may use.
#pragma once

#include <cstdint>

#include "base/control_group.h"

namespace martlet::base {

/// Bytes: the least of the limits of its control groups, of `ulimit -v` and `ulimit -d`, and of
/// what the machine has.
///
/// Source: cgroups(7); memory.max and memory.high of version 2, memory.limit_in_bytes of version 1;
///         getrlimit(2).
uint64_t MemoryLimit(const ControlGroupFiles& files = {});

/// How much of that limit is in use: the resident bytes, or more under `ulimit -v` and `-d`, of
/// which stacks and reservations take a part.
uint64_t UsedMemory(uint64_t limit_bytes);

}  // namespace martlet::base
