// How much memory this process may use.
#pragma once

#include <cstdint>

#include "base/control_group.h"

namespace martlet::base {

/// Bytes: the least of the limits of its control groups, of its address space (ulimit -v) and of
/// what the machine has.
///
/// Source: cgroups(7); memory.max and memory.high of version 2, memory.limit_in_bytes of version 1;
///         getrlimit(2).
uint64_t MemoryLimit(const ControlGroupFiles& files = {});

}  // namespace martlet::base
