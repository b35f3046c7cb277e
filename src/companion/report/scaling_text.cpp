// The table of servers on several numbers of cores, for terminals and in Markdown.
#include <absl/strings/str_join.h>

#include "base/text.h"
#include "companion/report/markdown.h"
#include "companion/report/scaling.h"

namespace martlet::report {
namespace {

constexpr std::string_view kScalingLegend =
    "Rate of published messages, CPU time and how busy the cores were: at full speed. "
    "p99: at the offered rate.";

std::string PointRemark(const ScalingStep& step, const ScalingPoint& point) {
  std::vector<std::string> parts;
  if (step.shares_cores) parts.emplace_back("load on the same cores");
  if (point.disturbed) parts.emplace_back("disturbed");
  if (!point.error.empty()) parts.emplace_back("rate: run failed");
  if (point.client_bound) parts.emplace_back("rate: client was the limit");
  if (point.paced.verdict != StepVerdict::kPassed) {
    parts.push_back("p99: " + std::string(StepVerdictText(point.paced.verdict)));
  }
  return absl::StrJoin(parts, "; ");
}

std::vector<std::string> PointCells(const ScalingStep& step, const ScaledServer& scaled,
                                    const ScalingPoint& point) {
  const auto known = [](double value, const std::string& text) { return value > 0 ? text : "–"; };
  const SpeedFigures& median = point.median;
  const double first_rate = scaled.points.front().median.rate;
  const double speed_up = first_rate > 0 ? median.rate / first_rate : 0;
  return {std::to_string(step.cores),
          scaled.server.label,
          known(point.shards, std::to_string(point.shards)),
          known(median.rate, Decimal(median.rate, 0) + " /s"),
          known(speed_up, Decimal(speed_up, 2) + "x"),
          known(median.cpu_ns, FigureText(median.cpu_ns, "ns")),
          known(median.server_cpu_share, PercentText(median.server_cpu_share / step.cores)),
          Decimal(point.paced.rate, 0) + " /s",
          known(point.paced.median.p99_ns, FigureText(point.paced.median.p99_ns, "ns")),
          PointRemark(step, point)};
}

}  // namespace

std::string CoresText(unsigned cores) { return base::Counted(cores, "core"); }

TextRows ScalingRows(const Scaling& scaling) {
  TextRows rows = {{"Cores", "Server", "Shards", "Rate", "Speed-up", "CPU/message", "Busy",
                    "Offered", "p99", "Remark"}};
  for (size_t i = 0; i < scaling.steps.size(); ++i) {
    for (const ScaledServer& scaled : scaling.servers) {
      rows.push_back(PointCells(scaling.steps[i], scaled, scaled.points[i]));
    }
  }
  return rows;
}

std::vector<std::string> ScalingErrors(const Scaling& scaling) {
  std::vector<std::string> errors;
  for (const ScaledServer& scaled : scaling.servers) {
    for (size_t i = 0; i < scaling.steps.size(); ++i) {
      for (const std::string& error : {scaled.points[i].error, scaled.points[i].paced.error}) {
        if (error.empty()) continue;
        errors.push_back(scaled.server.label + " on " + CoresText(scaling.steps[i].cores) + ": " +
                         error);
      }
    }
  }
  return errors;
}

std::string ScalingText(const Scaling& scaling, bool colour) {
  const Style style(colour);
  const std::string heading = Printable(scaling.scenario) + " for each core, medians of " +
                              base::Counted(scaling.rounds, "round");
  return style.Bold(heading) + "\n" + AlignedTable(ScalingRows(scaling), style) + "\n" +
         style.Dim(kScalingLegend) + "\n" +
         RemarksText(ScalingErrors(scaling), scaling.warnings, scaling.notes, style);
}

std::string ScalingMarkdown(const Scaling& scaling) {
  return MarkdownTable(ScalingRows(scaling)) + "\n" + std::string(kScalingLegend) + "\n" +
         RemarksMarkdown(ScalingErrors(scaling), scaling.warnings);
}

}  // namespace martlet::report
