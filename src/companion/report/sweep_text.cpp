// The tables of a sweep, for terminals and in Markdown.
#include <algorithm>

#include "base/text.h"
#include "companion/report/axis.h"
#include "companion/report/markdown.h"
#include "companion/report/style.h"
#include "companion/report/sweep.h"

namespace martlet::report {
namespace {

std::string RateText(double rate) { return Decimal(rate, rate < 10 ? 1 : 0) + " /s"; }

std::vector<std::string> StepCells(const std::string& label, const SweepStep& step) {
  const StepFigures& median = step.median;
  const auto latency = [](double ns) { return ns > 0 ? FigureText(ns, "ns") : "–"; };
  return {RateText(step.rate),
          label,
          step.rounds.empty() ? "–" : RateText(median.achieved_rate),
          latency(median.p50_ns),
          latency(median.p99_ns),
          median.server_cpu_share > 0 ? PercentText(median.server_cpu_share) : "–",
          std::string(StepVerdictText(step.verdict))};
}

/// What a reader must know to use the highest rate.
std::string HighestRemark(const SweptServer& swept) {
  const auto highest = std::find_if(swept.steps.begin(), swept.steps.end(), [&](const auto& step) {
    return step.rate == swept.highest_rate;
  });
  if (highest == swept.steps.end()) return "no rate passed";
  const auto next = highest + 1;
  const std::string above =
      next == swept.steps.end()
          ? "no higher rate was offered"
          : "at " + RateText(next->rate) + ": " + std::string(StepVerdictText(next->verdict));
  const bool steady = std::all_of(swept.steps.begin(), highest, [](const SweepStep& step) {
    return step.verdict == StepVerdict::kPassed;
  });
  return steady ? above : above + "; a lower rate did not pass";
}

}  // namespace

std::string_view StepVerdictText(StepVerdict verdict) {
  switch (verdict) {
    case StepVerdict::kPassed:
      return "passed";
    case StepVerdict::kAboveBound:
      return "p99 above the bound";
    case StepVerdict::kNotAchieved:
      return "rate not achieved";
    case StepVerdict::kClientLimit:
      return "client was the limit";
    case StepVerdict::kFailed:
      return "run failed";
    case StepVerdict::kFaulty:
      break;
  }
  return "faulty";
}

TextRows SweepStepRows(const Sweep& sweep) {
  TextRows rows = {{"Offered", "Server", "Achieved", "p50", "p99", "Server CPU", "Result"}};
  for (size_t i = 0; !sweep.servers.empty() && i < sweep.servers.front().steps.size(); ++i) {
    for (const SweptServer& swept : sweep.servers) {
      rows.push_back(StepCells(swept.server.label, swept.steps[i]));
    }
  }
  return rows;
}

TextRows SweepHighestRows(const Sweep& sweep) {
  TextRows rows = {{"Server", "Shards",
                    "Highest rate with p99 under " + DurationLabel(sweep.bound_ns), "Remark"}};
  for (const SweptServer& swept : sweep.servers) {
    const unsigned shards = swept.server.shards;
    rows.push_back({swept.server.label, shards > 0 ? std::to_string(shards) : "–",
                    swept.highest_rate > 0 ? RateText(swept.highest_rate) : "none",
                    HighestRemark(swept)});
  }
  return rows;
}

std::vector<std::string> SweepErrors(const Sweep& sweep) {
  std::vector<std::string> errors;
  for (const SweptServer& swept : sweep.servers) {
    for (const SweepStep& step : swept.steps) {
      if (step.error.empty()) continue;
      errors.push_back(swept.server.label + " at " + RateText(step.rate) + ": " + step.error);
    }
  }
  return errors;
}

std::string SweepText(const Sweep& sweep, bool colour) {
  const Style style(colour);
  std::string out = style.Bold(Printable(sweep.scenario) + ", medians of " +
                               base::Counted(sweep.rounds, "round")) +
                    "\n";
  out += AlignedTable(SweepStepRows(sweep), style) + "\n";
  out += AlignedTable(SweepHighestRows(sweep), style) + "\n";
  return out + RemarksText(SweepErrors(sweep), sweep.warnings, sweep.notes, style);
}

std::string SweepMarkdown(const Sweep& sweep) {
  return MarkdownTable(SweepHighestRows(sweep)) + "\n" + MarkdownTable(SweepStepRows(sweep)) +
         RemarksMarkdown(SweepErrors(sweep), sweep.warnings);
}

}  // namespace martlet::report
