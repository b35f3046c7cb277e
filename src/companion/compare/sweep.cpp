#include "companion/compare/sweep.h"

#include <algorithm>

#include "companion/compare/sweep_verdict.h"

namespace martlet::compare {
namespace {

// Long enough for a client that is only a little late to send the rest.
constexpr auto kOvertime = std::chrono::milliseconds(100);

absl::Status CheckLadder(const Ladder& ladder) {
  const load::Scenario scenario = ladder.plan.scenario;
  if (scenario != load::Scenario::kPubSub && scenario != load::Scenario::kRequest &&
      scenario != load::Scenario::kMix) {
    return absl::InvalidArgumentError(
        "a sweep needs a scenario with latency at a given rate, such as latency, request or mix");
  }
  if (ladder.plan.messages > 0) {
    return absl::InvalidArgumentError("the steps of a sweep have a --duration, not --msgs");
  }
  const auto possible = [](double rate) { return rate >= 1 && rate <= 1e9; };
  if (ladder.rates.empty() || !std::all_of(ladder.rates.begin(), ladder.rates.end(), possible)) {
    return absl::InvalidArgumentError("the rates must be 1 to 1,000,000,000 per second");
  }
  if (ladder.p99_bound.count() <= 0) {
    return absl::InvalidArgumentError("the bound for p99 must be positive");
  }
  return absl::OkStatus();
}

void JudgeServer(const load::Plan& plan, double bound_ns, report::SweptServer& swept) {
  for (report::SweepStep& step : swept.steps) {
    step.median = MedianOf(step.rounds);
    if (!step.error.empty()) continue;
    step.verdict =
        JudgeStep(step.rate, plan.arrival == load::Arrival::kPoisson, step.median, bound_ns);
  }
  swept.highest_rate = HighestRate(swept.steps);
}

void DescribeSweep(load::Plan plan, const Outcome& outcome, report::Sweep& sweep) {
  const report::Comparison& comparison = outcome.comparison;
  sweep.provenance = comparison.provenance;
  sweep.seed = comparison.seed;
  sweep.seconds = comparison.seconds;
  sweep.notes = comparison.notes;
  sweep.warnings = WarningsOf(outcome);
  plan.rate = 0;
  sweep.scenario = load::DescribePlan(plan);
  sweep.parameters = comparison.scenarios.front().parameters;
  std::erase_if(sweep.parameters,
                [](const auto& row) { return row.first == "id" || row.first == "rate"; });
  sweep.parameters.emplace_back("arrivals",
                                plan.arrival == load::Arrival::kPoisson ? "Poisson" : "fixed");
  for (size_t i = 0; i < sweep.servers.size(); ++i) sweep.servers[i].server = comparison.servers[i];
}

}  // namespace

bool EndsAllSteps(const absl::Status& status) {
  return absl::IsInvalidArgument(status) || absl::IsFailedPrecondition(status) ||
         absl::IsResourceExhausted(status) || absl::IsCancelled(status);
}

void NoteStepRun(const Progress& progress, report::SweepStep& step) {
  using Kind = Progress::Kind;
  if (progress.kind == Kind::kRunEnds) step.rounds.push_back(StepFiguresOf(*progress.result));
  if (progress.kind != Kind::kScenarioFailed) return;
  const bool faulty =
      progress.code == absl::StatusCode::kDataLoss || progress.code == absl::StatusCode::kAborted;
  step.verdict = faulty ? report::StepVerdict::kFaulty : report::StepVerdict::kFailed;
  step.error = progress.text.empty() ? "unknown error" : progress.text;
}

std::vector<std::string> WarningsOf(const Outcome& outcome) {
  std::vector<std::string> warnings = outcome.comparison.warnings;
  if (outcome.runs_disturbed > 0) {
    warnings.push_back("runs that other programs disturbed: " +
                       std::to_string(outcome.runs_disturbed));
  }
  return warnings;
}

absl::StatusOr<report::Sweep> RunSweep(Options options, const Ladder& ladder, const Runner& runner,
                                       const OnProgress& on_progress) {
  if (absl::Status checked = CheckLadder(ladder); !checked.ok()) return checked;
  std::vector<double> rates = ladder.rates;
  std::sort(rates.begin(), rates.end());
  rates.erase(std::unique(rates.begin(), rates.end()), rates.end());

  report::Sweep sweep;
  sweep.bound_ns = static_cast<double>(ladder.p99_bound.count());
  sweep.rounds = options.rounds;
  sweep.servers.resize(options.servers.size());
  options.scenarios.clear();
  for (const double rate : rates) {
    load::Plan plan = ladder.plan;
    plan.rate = rate;
    plan.overtime = kOvertime;
    options.scenarios.push_back({.id = load::DescribePlan(plan), .question = {}, .plan = plan});
    for (report::SweptServer& swept : sweep.servers) swept.steps.emplace_back().rate = rate;
  }
  options.extra_rounds = 0;
  options.measure_limit = false;
  options.others_continue = true;
  options.ends_all = EndsAllSteps;

  const auto outcome = RunComparison(options, runner, [&](const Progress& progress) {
    NoteStepRun(progress, sweep.servers[progress.slot.server].steps[progress.slot.scenario]);
    if (on_progress) on_progress(progress);
  });
  if (!outcome.ok()) return outcome.status();
  DescribeSweep(ladder.plan, *outcome, sweep);
  for (report::SweptServer& swept : sweep.servers) JudgeServer(ladder.plan, sweep.bound_ns, swept);
  return sweep;
}

int ExitStatus(const report::Sweep& sweep) {
  for (const report::SweptServer& swept : sweep.servers) {
    bool measured = false;
    for (const report::SweepStep& step : swept.steps) {
      if (step.verdict == report::StepVerdict::kFaulty) return kExitFaults;
      measured = measured || !step.rounds.empty();
    }
    if (!measured) return kExitFaults;
  }
  return kExitOk;
}

}  // namespace martlet::compare
