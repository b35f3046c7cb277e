#include "companion/compare/sweep_verdict.h"

#include <algorithm>
#include <cmath>

#include "companion/measure/statistics.h"

namespace martlet::compare {

using report::StepFigures;
using report::StepVerdict;

StepFigures StepFiguresOf(const load::Result& result) {
  StepFigures figures{.seconds = result.seconds,
                      .server_cpu_share = result.server_cpu_share,
                      .held_back = result.held_back};
  double due = 0;  // deliveries of the messages that were due during the measurement
  for (const load::Latency& latency : result.latencies) {
    const measure::Histogram& histogram = latency.histogram;
    if (latency.id == "sender_delay") {
      figures.sender_delay_p99_ns = static_cast<double>(histogram.ValueAt(99));
    } else if (latency.id != "actual") {
      if (due == 0) {
        figures.p50_ns = static_cast<double>(histogram.ValueAt(50));
        figures.p99_ns = static_cast<double>(histogram.ValueAt(99));
      }
      due += static_cast<double>(histogram.count());
    }
  }
  if (result.seconds <= 0) return figures;
  figures.sent_rate = static_cast<double>(result.sent) / result.seconds;
  // Buffers accept messages faster than an overloaded server delivers them.
  const auto delivered = static_cast<double>(result.delivered);
  figures.achieved_rate = figures.sent_rate * (due > delivered ? delivered / due : 1);
  return figures;
}

StepFigures MedianOf(const std::vector<StepFigures>& rounds) {
  StepFigures median;
  for (const auto member : {&StepFigures::sent_rate, &StepFigures::achieved_rate,
                            &StepFigures::seconds, &StepFigures::p50_ns, &StepFigures::p99_ns,
                            &StepFigures::sender_delay_p99_ns, &StepFigures::server_cpu_share}) {
    const bool latency = member == &StepFigures::p50_ns || member == &StepFigures::p99_ns;
    std::vector<double> values;
    values.reserve(rounds.size());
    // A round without any latency was the slowest one, not the fastest.
    for (const StepFigures& round : rounds) {
      values.push_back(latency && round.*member == 0 ? HUGE_VAL : round.*member);
    }
    const double value = measure::Median(std::move(values));
    median.*member = std::isfinite(value) ? value : 0;
  }
  for (const StepFigures& round : rounds) median.held_back = median.held_back || round.held_back;
  return median;
}

StepVerdict JudgeStep(double rate, bool poisson, const StepFigures& figures, double bound_ns) {
  constexpr double kEnoughShare = 0.97;
  constexpr double kDeviations = 4;
  if (figures.seconds <= 0) return StepVerdict::kNotAchieved;
  const double scatter = poisson ? kDeviations * std::sqrt(rate / figures.seconds) : 0;
  const double enough = kEnoughShare * rate - scatter;
  const bool late = 2 * figures.sender_delay_p99_ns > std::max(bound_ns, figures.p99_ns);
  if (!figures.held_back && (figures.sent_rate < enough || late)) return StepVerdict::kClientLimit;
  if (figures.achieved_rate < enough || figures.p99_ns == 0) return StepVerdict::kNotAchieved;
  return figures.p99_ns < bound_ns ? StepVerdict::kPassed : StepVerdict::kAboveBound;
}

double HighestRate(const std::vector<report::SweepStep>& steps) {
  double highest = 0;
  for (const report::SweepStep& step : steps) {
    if (step.verdict == StepVerdict::kPassed) highest = std::max(highest, step.rate);
  }
  return highest;
}

}  // namespace martlet::compare
