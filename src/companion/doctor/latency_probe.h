// Measures how promptly a CPU serves a thread.
#pragma once

#include <chrono>

#include <absl/status/statusor.h>

#include "companion/doctor/fitness.h"

namespace martlet::doctor {

/// Takes about `duration`, on threads of its own with the priority that shards will have. The other
/// end of the round trips is on one of the setup's control CPUs, if there is one.
///
/// Errors: kPermissionDenied if this process may not use the CPU; others if it cannot have the
///         priority or a loop.
absl::StatusOr<CpuLatency> MeasureCpu(int cpu, const host::Setup& setup,
                                      std::chrono::nanoseconds duration);

}  // namespace martlet::doctor
