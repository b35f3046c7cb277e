// The charts of servers on several numbers of cores, as a file and in the HTML page.
#include <algorithm>

#include "base/cpu_list.h"
#include "companion/report/html_parts.h"
#include "companion/report/line_chart.h"
#include "companion/report/markup.h"
#include "companion/report/scaling.h"

namespace martlet::report {
namespace {

constexpr std::string_view kLimitedNote =
    "Hollow points: the load shared the cores or was the limit, or a run fell short.";

enum class Plotted : uint8_t { kRate, kCpu, kP99 };

double PlottedValue(const ScalingPoint& point, Plotted what) {
  if (what == Plotted::kP99) return point.paced.median.p99_ns;
  return what == Plotted::kRate ? point.median.rate : point.median.cpu_ns;
}

bool IsLimited(const ScalingStep& step, const ScalingPoint& point, Plotted what) {
  if (step.shares_cores) return true;
  if (what == Plotted::kP99) return point.paced.verdict != StepVerdict::kPassed;
  return !point.error.empty() || (what == Plotted::kRate && point.client_bound);
}

Series ScalingSeries(const Scaling& scaling, size_t server, Plotted what) {
  const ScaledServer& scaled = scaling.servers[server];
  Series series{.label = scaled.server.label, .colour = server};
  for (size_t i = 0; i < scaling.steps.size(); ++i) {
    const ScalingStep& step = scaling.steps[i];
    const double value = PlottedValue(scaled.points[i], what);
    if (value <= 0) continue;
    series.points.emplace_back(step.cores, value);
    series.hollow.push_back(IsLimited(step, scaled.points[i], what));
    series.hints.push_back(
        series.label + " on " + CoresText(step.cores) + ": " +
        (what == Plotted::kRate ? CountLabel(value) + "/s" : DurationLabel(value)));
  }
  return series;
}

Axis CoresAxis(const std::vector<ScalingStep>& steps) {
  constexpr double kMargin = 1.1;  // so that no point lies on the edge
  Axis axis{.low = steps.front().cores / kMargin,
            .high = steps.back().cores * kMargin,
            .log = true,
            .title = "cores of the server"};
  for (const ScalingStep& step : steps) {
    axis.ticks.push_back({static_cast<double>(step.cores), std::to_string(step.cores)});
  }
  return axis;
}

LineChart ScalingChart(const Scaling& scaling, Plotted what, std::string id, std::string title) {
  LineChart chart{.id = std::move(id),
                  .title = std::move(title),
                  .description = "Each server on each number of cores. The table has the numbers.",
                  .x = CoresAxis(scaling.steps)};
  double low = 0;
  double high = 0;
  for (size_t i = 0; i < scaling.servers.size(); ++i) {
    chart.series.push_back(ScalingSeries(scaling, i, what));
    for (const auto& [cores, value] : chart.series.back().points) {
      low = low == 0 ? value : std::min(low, value);
      high = std::max(high, value);
    }
  }
  // With both axes logarithmic, a rate that grows with the cores is a straight line.
  chart.y = what == Plotted::kRate
                ? LogAxis(low, high, "messages per second (logarithmic)", CountLabel)
            : what == Plotted::kCpu ? LinearAxis(0, high, "CPU time", DurationLabel)
                                    : LogAxis(low, high, "latency (logarithmic)", DurationLabel);
  return chart;
}

std::vector<LineChart> ScalingCharts(const Scaling& scaling) {
  const double offered = scaling.servers.front().points.front().paced.rate;
  return {ScalingChart(scaling, Plotted::kRate, "rate", "Rate at full speed: " + scaling.scenario),
          ScalingChart(scaling, Plotted::kCpu, "cpu", "Server CPU per message at full speed"),
          ScalingChart(scaling, Plotted::kP99, "p99",
                       "p99 at " + Decimal(offered / scaling.steps.front().cores, 0) +
                           " messages per second for each core")};
}

TextRows PlacementRows(const Scaling& scaling) {
  TextRows rows = {{"Cores", "Server CPUs", "Load threads", "Load CPUs"}};
  for (const ScalingStep& step : scaling.steps) {
    rows.push_back({std::to_string(step.cores), base::FormatCpuList(step.server_cpus),
                    std::to_string(step.load_threads), base::FormatCpuList(step.load_cpus)});
  }
  return rows;
}

}  // namespace

std::string ScalingSvg(const Scaling& scaling) {
  return LineChartSvg(ScalingCharts(scaling), kLimitedNote);
}

std::string ScalingHtml(const Scaling& scaling) {
  std::string charts;
  for (const LineChart& chart : ScalingCharts(scaling)) charts += LineChartHtml(chart);
  auto facts = scaling.parameters;
  for (const ScaledServer& scaled : scaling.servers) {
    facts.emplace_back(scaled.server.label, scaled.server.command);
  }
  std::string out = Notes(ScalingErrors(scaling), "fault") + Notes(scaling.warnings, "warning");
  out += Wrap("div", charts, "charts") + Element("p", kLimitedNote, "soft");
  out += TextTableHtml("Medians of the rounds; p99 is at the offered rate, the rest at full speed",
                       ScalingRows(scaling));
  out += TextTableHtml("Placement", PlacementRows(scaling));
  out += Element("h2", "Parameters for each core") + RowsHtml(facts);
  for (const std::string& note : scaling.notes) out += Element("p", note, "soft");
  return out + "\n";
}

}  // namespace martlet::report
