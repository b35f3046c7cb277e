// Decides which steps of a rate sweep have passed. Pure.
#pragma once

#include <vector>

#include "companion/load/result.h"
#include "companion/report/sweep.h"

namespace martlet::compare {

/// Takes from a run with a rate what the verdict needs.
report::StepFigures StepFiguresOf(const load::Result& result);

/// The median of each figure. It was held back if any round was.
report::StepFigures MedianOf(const std::vector<report::StepFigures>& rounds);

/// Judges a step whose runs ended without an error. The first rule that applies decides:
///
/// 1. kClientLimit: the server did not hold the client back, and yet the client sent too few
///    messages, or the p99 of its own delay is more than half of both the bound and the p99.
/// 2. kNotAchieved: too few messages arrived during the measurement.
/// 3. kAboveBound: p99 is not under the bound.
///
/// Too few means below 97 % of `rate`. With `poisson`, four standard deviations of the number of
/// arrivals are allowed as well.
report::StepVerdict JudgeStep(double rate, bool poisson, const report::StepFigures& figures,
                              double bound_ns);

/// The highest rate that passed, or 0.
double HighestRate(const std::vector<report::SweepStep>& steps);

}  // namespace martlet::compare
