// Tells the operator what was wanted, what the host granted, and how to get the rest. Pure.
#pragma once

#include <string>
#include <vector>

#include <martlet/options.h>

#include "base/pages.h"
#include "monitor/snapshot.h"
#include "tuning/machine.h"
#include "tuning/plan.h"

namespace martlet::tuning {

/// What the kernel answered. Errors are errno, or 0 for what was granted or not asked for.
struct Answers {
  int shard_cpus_error = 0;
  int control_cpus_error = 0;
  int numa_error = 0;
  int busy_poll_error = 0;
  int priority_error = 0;
  base::PoolPages pool;
  base::MemoryLock lock;
};

struct Report {
  std::vector<std::string> lines;                // about what is in effect
  std::vector<std::string> warnings;             // one for each wish that is not met
  std::vector<monitor::TuningOutcome> outcomes;  // one for each option, in their order
};

Report MakeReport(const TuningOptions& wanted, const Machine& machine, const Plan& plan,
                  const SteeringChoice& steering, const Answers& answers);

}  // namespace martlet::tuning
