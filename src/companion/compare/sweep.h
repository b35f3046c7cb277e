// Measures the latency of servers at a ladder of offered rates.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/compare/compare.h"
#include "companion/report/sweep.h"

namespace martlet::compare {

struct Ladder {
  load::Plan plan;            // its rate is replaced
  std::vector<double> rates;  // messages per second, in any order
  std::chrono::nanoseconds p99_bound{0};
};

/// Runs a comparison with one scenario for each rate, in place of those of `options`. Blocks.
///
/// A run that fails ends its step for that server only. An overloaded run stops sending shortly
/// after its end, and waits for the backlog for at most twice Plan::patience.
///
/// Errors:     those of RunComparison(), a plan that has no latency at a rate, and errors of a run
///             that no other rate would avoid, such as a missing configuration or an interrupt.
absl::StatusOr<report::Sweep> RunSweep(Options options, const Ladder& ladder, const Runner& runner,
                                       const OnProgress& on_progress);

/// Whether the error of a run is one that no other step would avoid.
bool EndsAllSteps(const absl::Status& status);
/// Adds the figures or the error of a run that has ended. Ignores other events.
void NoteStepRun(const Progress& progress, report::SweepStep& step);
/// Those of the comparison, and one about disturbed runs.
std::vector<std::string> WarningsOf(const Outcome& outcome);

/// kExitFaults if a step was faulty, or if all runs of a server failed. Overload is a result.
int ExitStatus(const report::Sweep& sweep);

}  // namespace martlet::compare
