#include "companion/report/summary.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "companion/report/number.h"

namespace martlet::report {

std::vector<Headline> Headlines(const Comparison& comparison) {
  std::vector<Headline> all;
  for (const ComparedScenario& scenario : comparison.scenarios) {
    if (!scenario.faults.empty()) continue;
    for (const ComparedFigure& figure : scenario.figures) {
      if (figure.own_ratios.size() < 2 || figure.own_ratios[1].rounds == 0) continue;
      all.push_back({&scenario, &figure});
      break;
    }
  }
  if (all.size() <= kHeadlinesMax) return all;
  std::vector<Headline> picked(kHeadlinesMax);
  for (size_t i = 0; i < kHeadlinesMax; ++i) {
    picked[i] = all[i * (all.size() - 1) / (kHeadlinesMax - 1)];
  }
  return picked;
}

std::string HeadlineChart(const std::vector<Headline>& headlines, const std::string& baseline) {
  constexpr double kLongestBar = 44;
  std::vector<std::pair<std::string, double>> bars = {{Printable(baseline), 1}};
  for (const auto& [scenario, figure] : headlines) {
    const measure::Ratio& ratio = figure->own_ratios[1];
    if (measure::IsInconclusive(ratio)) continue;
    bars.emplace_back(Printable(scenario->name),
                      figure->higher_is_better ? ratio.estimate : 1 / ratio.estimate);
  }
  size_t width = 0;
  double largest = 1;
  for (const auto& [label, factor] : bars) {
    width = std::max(width, Width(label));
    largest = std::max(largest, factor);
  }
  std::string out;
  for (const auto& [label, factor] : bars) {
    out += "    " + PadRight(label, width + 2);
    for (long left = std::lround(factor / largest * kLongestBar); left > 0; --left) out += "█";
    out += " " + Decimal(factor, factor < 2 ? 2 : 1) + "x\n";
  }
  return out;
}

}  // namespace martlet::report
