// The chart of a sweep, as a file and in its section of the HTML page.
#include <algorithm>

#include "companion/report/html_parts.h"
#include "companion/report/line_chart.h"
#include "companion/report/markup.h"
#include "companion/report/sweep.h"

namespace martlet::report {
namespace {

constexpr std::string_view kHollowNote = "Hollow points did not pass.";

Series SweepSeries(const SweptServer& swept, size_t colour, bool p99) {
  Series series{
      .label = swept.server.label + (p99 ? " p99" : " p50"), .colour = colour, .dashed = !p99};
  for (const SweepStep& step : swept.steps) {
    const double ns = p99 ? step.median.p99_ns : step.median.p50_ns;
    if (ns <= 0) continue;
    series.points.emplace_back(step.rate, ns);
    series.hollow.push_back(step.verdict != StepVerdict::kPassed);
    series.hints.push_back(series.label + " at " + CountLabel(step.rate) + "/s: " +
                           DurationLabel(ns) + ", " + std::string(StepVerdictText(step.verdict)));
  }
  return series;
}

LineChart SweepChart(const Sweep& sweep) {
  LineChart chart{.id = "sweep",
                  .title = "Latency against offered load: " + sweep.scenario,
                  .description =
                      "Median and 99th percentile of each server at each offered rate. The table "
                      "of steps has the same as numbers."};
  double low = sweep.bound_ns;
  double high = sweep.bound_ns;
  for (size_t i = 0; i < sweep.servers.size(); ++i) {
    for (const bool p99 : {true, false}) {
      chart.series.push_back(SweepSeries(sweep.servers[i], i, p99));
      for (const auto& [rate, ns] : chart.series.back().points) {
        low = std::min(low, ns);
        high = std::max(high, ns);
      }
    }
  }
  const std::vector<SweepStep>& steps = sweep.servers.front().steps;
  chart.x = LogAxis(steps.front().rate, steps.back().rate,
                    "offered messages per second (logarithmic)", CountLabel);
  chart.y = LogAxis(low, high, "latency (logarithmic)", DurationLabel);
  chart.series.push_back({.label = "bound for p99: " + DurationLabel(sweep.bound_ns),
                          .colour = kColours - 1,
                          .points = {{chart.x.low, sweep.bound_ns}, {chart.x.high, sweep.bound_ns}},
                          .marked = false});
  return chart;
}

}  // namespace

std::string SweepSvg(const Sweep& sweep) { return LineChartSvg({SweepChart(sweep)}, kHollowNote); }

std::string SweepHtml(const Sweep& sweep) {
  auto facts = sweep.parameters;
  for (const SweptServer& swept : sweep.servers) {
    const ComparedServer& server = swept.server;
    facts.emplace_back(server.label, server.command.empty() ? server.url : server.command);
  }
  std::string out = Notes(SweepErrors(sweep), "fault") + Notes(sweep.warnings, "warning");
  out += TextTableHtml("Highest rates", SweepHighestRows(sweep));
  out += LineChartHtml(SweepChart(sweep)) + Element("p", kHollowNote, "soft");
  out += TextTableHtml("Steps, as medians of the rounds", SweepStepRows(sweep));
  out += Element("h2", "Parameters") + RowsHtml(facts);
  for (const std::string& note : sweep.notes) out += Element("p", note, "soft");
  return out + "\n";
}

}  // namespace martlet::report
