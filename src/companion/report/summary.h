// The few figures at the top of a comparison. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "companion/report/comparison.h"

namespace martlet::report {

inline constexpr size_t kHeadlinesMax = 10;

/// Borrows from a comparison.
struct Headline {
  const ComparedScenario* scenario;
  const ComparedFigure* figure;
};

/// Returns, for each scenario without faults, the first figure that compares the second server with
/// the first. If there are more than kHeadlinesMax, they are picked at even distances, so that the
/// results have no influence on the choice.
std::vector<Headline> Headlines(const Comparison& comparison);

/// Returns a bar chart as lines of text: the factor by which the second server is better, below a
/// bar of length 1 with the label `baseline`. Inconclusive figures get no bar.
std::string HeadlineChart(const std::vector<Headline>& headlines, const std::string& baseline);

}  // namespace martlet::report
