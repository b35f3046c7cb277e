#include "companion/compare/scaling.h"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <unistd.h>

#include <absl/strings/str_cat.h>

#include "base/go_text.h"
#include "companion/compare/collect.h"
#include "companion/compare/command.h"
#include "companion/compare/shown_command.h"
#include "companion/compare/sweep.h"
#include "companion/compare/sweep_verdict.h"
#include "companion/load/crowd.h"
#include "companion/load/mix_users.h"
#include "companion/measure/statistics.h"

namespace martlet::compare {
namespace {

/// Removes its file when it is destroyed.
class TemporaryFile {
 public:
  TemporaryFile() = default;
  ~TemporaryFile() {
    if (!path_.empty()) ::unlink(path_.c_str());
  }
  TemporaryFile(const TemporaryFile&) = delete;
  TemporaryFile& operator=(const TemporaryFile&) = delete;

  absl::Status Create(const std::string& text) {
    std::error_code error;
    const std::filesystem::path folder = std::filesystem::temp_directory_path(error);
    if (error) return absl::UnavailableError("the temporary directory: " + error.message());
    std::string path = folder / "martlet-mix-XXXXXX";
    const int fd = ::mkstemp(path.data());
    if (fd < 0) return absl::UnavailableError(path + ": " + base::GoErrno(errno));
    ::close(fd);
    path_ = path;
    std::ofstream file(path_);
    if (file << text << std::flush) return absl::OkStatus();
    return absl::UnavailableError(path_ + ": " + base::GoErrno(errno));
  }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

bool NamesConfiguration(const Command& command) {
  return std::ranges::any_of(command.words, [](std::string_view word) {
    const std::string_view flag = word.substr(0, word.find('='));
    return flag == "-c" || flag == "--c" || flag == "-config" || flag == "--config";
  });
}

absl::Status PrepareServers(const load::Plan& largest, TemporaryFile& users, Options& options) {
  for (Server& server : options.servers) {
    if (server.command.empty()) {
      return absl::InvalidArgumentError(
          server.label +
          ": a running server cannot be given cores; name the command that starts it");
    }
    const absl::StatusOr<Command> command = ParseCommand(server.command);
    if (!command.ok()) return command.status();
    if (std::ranges::any_of(command->environment,
                            [](const auto& entry) { return entry.first == "GOMAXPROCS"; })) {
      options.warnings.push_back(server.label +
                                 " sets GOMAXPROCS, so it does not follow the cores");
    }
    if (largest.scenario != load::Scenario::kMix || NamesConfiguration(*command)) continue;
    if (users.path().empty()) {
      if (absl::Status made = users.Create(load::MixConfiguration(largest)); !made.ok())
        return made;
    }
    server.command += " -c " + QuoteWord(users.path());
  }
  return absl::OkStatus();
}

void WarnOfPlacement(const report::ScalingStep& step, std::vector<std::string>& warnings) {
  const std::string on = "on " + report::CoresText(step.cores);
  if (step.shares_cores) {
    warnings.push_back(on +
                       " the load has no core of its own, so it takes CPU time from the server");
  } else if (std::ssize(step.load_cpus) < step.load_threads) {
    warnings.push_back(absl::StrCat(on, " the load has more threads (", step.load_threads,
                                    ") than CPUs (", step.load_cpus.size(), ")"));
  }
}

void AddScenario(const report::ScalingStep& step, const load::Plan& plan, Options& options) {
  const std::string pace = plan.rate > 0 ? report::Decimal(plan.rate, 0) + "/s" : "full speed";
  options.scenarios.push_back({.id = report::CoresText(step.cores) + ", " + pace,
                               .question = {},
                               .plan = plan,
                               .server_cpus = step.server_cpus,
                               .load_cpus = step.load_cpus});
}

report::SpeedFigures SpeedFiguresOf(const load::Result& result) {
  const auto sent = static_cast<double>(result.sent);
  return {.rate = result.seconds > 0 ? sent / result.seconds : 0,
          .cpu_ns = sent > 0 ? result.server_use.cpu_seconds() * 1e9 / sent : 0,
          .server_cpu_share = result.server_cpu_share,
          .client_cpu_share = result.client_cpu_share};
}

/// Each step has two scenarios, and the one at full speed comes first.
void NoteScalingRun(const Progress& progress, report::Scaling& scaling) {
  using Kind = Progress::Kind;
  if (progress.kind != Kind::kRunEnds && progress.kind != Kind::kScenarioFailed) return;
  const size_t step = progress.slot.scenario / 2;
  report::ScalingPoint& point = scaling.servers[progress.slot.server].points[step];
  if (progress.kind == Kind::kRunEnds) point.shards = progress.result->server_use.shards;
  point.disturbed |= progress.disturbed;
  if (progress.slot.scenario % 2 == 1) return NoteStepRun(progress, point.paced);
  if (progress.kind == Kind::kScenarioFailed) {
    point.error = progress.text.empty() ? "unknown error" : progress.text;
    return;
  }
  point.rounds.push_back(SpeedFiguresOf(*progress.result));
  point.client_bound |= ClientBound(*progress.result, scaling.steps[step].cores);
}

void JudgePoint(bool poisson, report::ScalingPoint& point) {
  using report::SpeedFigures;
  for (const auto member : {&SpeedFigures::rate, &SpeedFigures::cpu_ns,
                            &SpeedFigures::server_cpu_share, &SpeedFigures::client_cpu_share}) {
    std::vector<double> values;
    values.reserve(point.rounds.size());
    for (const SpeedFigures& round : point.rounds) values.push_back(round.*member);
    if (!values.empty()) point.median.*member = measure::Median(std::move(values));
  }
  report::SweepStep& paced = point.paced;
  paced.median = MedianOf(paced.rounds);
  if (!paced.error.empty()) return;
  // Without a bound, any p99 passes that is not mostly the client's own delay.
  paced.verdict = JudgeStep(paced.rate, poisson, paced.median, /*bound_ns=*/0);
  if (paced.verdict == report::StepVerdict::kAboveBound)
    paced.verdict = report::StepVerdict::kPassed;
}

void DescribeScaling(load::Plan plan, const Outcome& outcome, report::Scaling& scaling) {
  const report::Comparison& comparison = outcome.comparison;
  scaling.provenance = comparison.provenance;
  scaling.seed = comparison.seed;
  scaling.seconds = comparison.seconds;
  scaling.notes = comparison.notes;
  scaling.warnings = WarningsOf(outcome);
  plan.rate = 0;
  scaling.scenario = load::DescribePlan(plan);
  scaling.parameters = load::PlanRows(plan);
  std::erase_if(scaling.parameters, [](const auto& row) {
    return row.first == "server" || row.first == "rate" || row.first == "seed";
  });
  for (size_t i = 0; i < scaling.servers.size(); ++i) {
    report::ScaledServer& scaled = scaling.servers[i];
    std::string as_typed = std::move(scaled.server.command);
    scaled.server = comparison.servers[i];
    scaled.server.command = std::move(as_typed);
    scaled.server.shards = 0;  // each point has its own
    for (report::ScalingPoint& point : scaled.points) {
      JudgePoint(plan.arrival == load::Arrival::kPoisson, point);
    }
  }
}

}  // namespace

absl::StatusOr<report::Scaling> RunScaling(Options options, const ScalingRequest& request,
                                           const CpuSet& cpus, const Runner& runner,
                                           const OnProgress& on_progress) {
  const absl::StatusOr<std::vector<PlannedStep>> steps = PlanScaling(request, cpus);
  if (!steps.ok()) return steps.status();
  report::Scaling scaling;
  scaling.rounds = options.rounds;
  for (Server& server : options.servers) {
    scaling.servers.emplace_back().server.command = ShownCommand(server.command);
    server.cpus.clear();
  }
  options.load_cpus.clear();
  options.scenarios.clear();
  for (const PlannedStep& planned : *steps) {
    scaling.steps.push_back(planned.step);
    WarnOfPlacement(planned.step, options.warnings);
    AddScenario(planned.step, planned.full_speed, options);
    AddScenario(planned.step, planned.paced, options);
    for (report::ScaledServer& scaled : scaling.servers) {
      scaled.points.emplace_back().paced.rate = planned.paced.rate;
    }
  }
  options.extra_rounds = 0;
  options.measure_limit = false;
  options.others_continue = true;
  options.ends_all = EndsAllSteps;

  // Better now than after the smaller steps have been measured.
  const load::Plan& largest = steps->back().full_speed;
  absl::Status ready = load::AllowDescriptors(load::DescriptorsOf(largest));
  TemporaryFile users;
  if (ready.ok()) ready = PrepareServers(largest, users, options);
  if (!ready.ok()) return ready;

  const auto outcome = RunComparison(options, runner, [&](const Progress& progress) {
    NoteScalingRun(progress, scaling);
    if (on_progress) on_progress(progress);
  });
  if (!outcome.ok()) return outcome.status();
  DescribeScaling(request.plan, *outcome, scaling);
  return scaling;
}

int ExitStatus(const report::Scaling& scaling) {
  return report::ScalingErrors(scaling).empty() ? kExitOk : kExitFaults;
}

}  // namespace martlet::compare
