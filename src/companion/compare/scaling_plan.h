// The runs of a comparison on several numbers of cores. Pure.
#pragma once

#include <cstddef>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/compare/placement.h"
#include "companion/load/plan.h"
#include "companion/report/scaling.h"

namespace martlet::compare {

struct ScalingRequest {
  load::Plan plan;              // the load for one core; its rate is replaced
  std::vector<unsigned> cores;  // in any order; empty: DefaultCores()
  double rate = 0;              // messages per second and core, at which latency is measured
};

/// Returns the powers of two up to half of the machine's `cores`, and that half, because the load
/// needs as many cores as the server. A machine with fewer than four cores is used whole.
std::vector<unsigned> DefaultCores(size_t cores);

struct PlannedStep {
  report::ScalingStep step;
  load::Plan full_speed;
  load::Plan paced;
};

/// Returns the steps in ascending order. The load of each is that of the request times its cores.
/// Errors: more cores than `cpus` has, and a scenario that cannot be multiplied.
absl::StatusOr<std::vector<PlannedStep>> PlanScaling(const ScalingRequest& request,
                                                     const CpuSet& cpus);

}  // namespace martlet::compare
