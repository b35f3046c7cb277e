// The CPU time that the control group grants this process.
#pragma once

#include <cstddef>

#include "base/control_group.h"

namespace martlet::base {

/// Returns the limit as a number of CPUs, as containers set it; 0: no limit, or it cannot be read.
///
/// This is the smallest limit between the process's group and the root.
/// Source: cgroups(7); cpu.max of version 2, cpu.cfs_quota_us and cpu.cfs_period_us of version 1.
double CpuQuota(const ControlGroupFiles& files = {});

/// How many threads may compute for logins or handshakes: enough to let thousands of clients in
/// within seconds, while half of the CPUs and of the `quota` remain for those that are connected.
size_t ComputingThreadsMax(size_t cpus, double quota);

}  // namespace martlet::base
