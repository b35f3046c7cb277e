// Measures servers on several numbers of cores.
#pragma once

#include <absl/status/statusor.h>

#include "companion/compare/compare.h"
#include "companion/compare/placement.h"
#include "companion/compare/scaling_plan.h"
#include "companion/report/scaling.h"

namespace martlet::compare {

/// Runs a comparison with two scenarios for each number of cores, in place of the scenarios and
/// CPUs of `options`: one at full speed, and one at a fixed rate. Blocks.
///
/// For the mix, a command without -c gets a temporary configuration file with the users. A run
/// that fails ends its scenario for that server only.
///
/// Errors:     those of PlanScaling() and RunSweep(), and a server that is not a command.
absl::StatusOr<report::Scaling> RunScaling(Options options, const ScalingRequest& request,
                                           const CpuSet& cpus, const Runner& runner,
                                           const OnProgress& on_progress);

/// kExitFaults if any run failed.
int ExitStatus(const report::Scaling& scaling);

}  // namespace martlet::compare
