#include "companion/report/comparison.h"

#include <algorithm>
#include <cmath>

namespace martlet::report {
namespace {

constexpr double kFamilyError = 0.02;  // of one wrong verdict among all of a comparison

size_t Verdicts(const Comparison& comparison) {
  size_t figures = 0;
  for (const ComparedScenario& scenario : comparison.scenarios) {
    figures += static_cast<size_t>(
        std::count_if(scenario.figures.begin(), scenario.figures.end(),
                      [](const ComparedFigure& figure) { return figure.judged; }));
  }
  return figures * (std::max<size_t>(comparison.servers.size(), 2) - 1);
}

std::string TextOfVerdict(const measure::Ratio& own, const measure::Ratio& joint,
                          bool higher_is_better) {
  const auto differs = [&](const measure::Ratio& ratio) {
    return measure::Judge(ratio, higher_is_better) != measure::Verdict::kNoDifference;
  };
  if (differs(joint)) return measure::VerdictText(differs(own) ? own : joint, higher_is_better);
  return (differs(own) ? "probably " : "") + measure::VerdictText(own, higher_is_better);
}

}  // namespace

std::string VerdictLegend() {
  return "In brackets: the range of the true ratio, with 95 % confidence for each figure by "
         "itself.\n"
         "Differences without \"probably\" also pass a stricter test, by which all of them hold "
         "together\n"
         "with 98 % confidence.\n";
}

Scale FigureScale(const ComparedFigure& figure) {
  double typical = 0;
  for (const measure::Spread& spread : figure.spreads) {
    typical = std::max(typical, std::abs(spread.median));
  }
  return ScaleFor(typical, figure.unit);
}

void FillFigure(ComparedFigure& figure, double confidence) {
  const size_t servers = figure.rounds.size();
  figure.spreads.clear();
  for (const std::vector<double>& values : figure.rounds) {
    figure.spreads.push_back(measure::SpreadOf(values));
  }
  figure.ratios.assign(servers, {});
  figure.own_ratios.assign(servers, {});
  figure.verdicts.assign(servers, measure::Verdict::kNoDifference);
  figure.verdict_texts.assign(servers, "");
  if (!figure.judged) return;
  for (size_t i = 1; i < servers; ++i) {
    const measure::Ratio ratio =
        measure::PairedRatio(figure.rounds[0], figure.rounds[i], measure::kRatioFloor, confidence);
    figure.ratios[i] = ratio;
    figure.verdicts[i] = measure::Judge(ratio, figure.higher_is_better);
    figure.own_ratios[i] = measure::OwnRatio(figure.rounds[0], figure.rounds[i]);
    figure.verdict_texts[i] = TextOfVerdict(figure.own_ratios[i], ratio, figure.higher_is_better);
  }
}

void FillFigures(Comparison& comparison) {
  const auto verdicts = static_cast<double>(std::max<size_t>(Verdicts(comparison), 1));
  comparison.confidence = std::max(measure::kRatioConfidence, 1 - kFamilyError / verdicts);
  for (ComparedScenario& scenario : comparison.scenarios) {
    for (ComparedFigure& figure : scenario.figures) FillFigure(figure, comparison.confidence);
  }
}

}  // namespace martlet::report
