#include "companion/cli/bench_sweep.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "companion/cli/bench_flags.h"
#include "companion/cli/bench_method.h"
#include "companion/cli/bench_output.h"
#include "companion/cli/bench_progress.h"
#include "companion/cli/text.h"
#include "companion/cli/units.h"
#include "companion/compare/sweep.h"

namespace martlet::cli {
namespace {

/// The flags of the sweep, and the sweep.
class SweepCommand {
 public:
  explicit SweepCommand(const Program& program) : program_(program) { method_.rounds = 3; }

  void AddFlagsTo(CLI::App& app);
  absl::StatusOr<int> Run();

 private:
  absl::StatusOr<compare::Ladder> MakeLadder() const;

  const Program& program_;
  std::string run_ = "latency";
  std::vector<std::string> rates_ = {"1k",  "2k",   "5k",   "10k",  "20k",
                                     "50k", "100k", "200k", "500k", "1M"};
  std::string bound_ = "1ms";
  MethodFlags method_;
  OutputFlags output_;
};

void SweepCommand::AddFlagsTo(CLI::App& app) {
  method_.AddServersTo(app, 0);
  CLI::Option_group& ladder = *app.add_option_group("Sweep");
  ladder.add_option("--run", run_, "Scenario with its flags: \"mix --duration 1s\"")
      ->capture_default_str()
      ->type_name("TEXT");
  ladder.add_option("--rates", rates_, "Offered messages per second (1k,2k,5k,10k ... 1M)")
      ->delimiter(',')
      ->type_name("N,...");
  ladder.add_option("--p99", bound_, "A rate passes if its p99 is under this bound")
      ->capture_default_str()
      ->type_name("TIME");
  method_.AddMethodTo(app);
  output_.AddForSweepTo(app);
  app.footer("Without -a to -d, it measures the running server that -s names.");
}

absl::StatusOr<compare::Ladder> SweepCommand::MakeLadder() const {
  compare::Ladder ladder;
  auto plan = ParseScenario(run_);
  if (!plan.ok()) return plan.status();
  if (run_.find("--rate") != run_.npos) {
    return absl::InvalidArgumentError("--run: leave out --rate; a sweep takes them from --rates");
  }
  ladder.plan = *std::move(plan);
  ladder.plan.backend = program_.connection.backend();
  for (const std::string& text : rates_) {
    const auto rate = ParseCount(text);
    if (!rate.ok()) return InFlag("--rates", rate.status());
    ladder.rates.push_back(*rate);
  }
  const auto bound = ParseDuration(bound_);
  if (!bound.ok()) return InFlag("--p99", bound.status());
  ladder.p99_bound = *bound;
  return ladder;
}

absl::StatusOr<int> SweepCommand::Run() {
  const auto ladder = MakeLadder();
  if (!ladder.ok()) return ladder.status();
  auto options = method_.Make(program_);
  if (!options.ok()) return options.status();
  if (options->servers.empty()) {
    const auto targets = program_.connection.Targets();
    if (!targets.ok()) return targets.status();
    compare::Server& server = options->servers.emplace_back();
    server.label = method_.labels.front();
    server.target = targets->front();
  }
  if (absl::Status writable = output_.CheckWritable(); !writable.ok()) return writable;
  FILE* const people = output_.for_people() ? stdout : stderr;
  ProgressLine line(people, output_.quiet);
  const auto sweep = compare::RunSweep(*std::move(options), *ladder, RunUntilInterrupted,
                                       [&](const compare::Progress& now) { line.Show(now); });
  line.Done();
  if (!sweep.ok()) return sweep.status();
  std::fputs(report::SweepText(*sweep, WantsColour(fileno(people))).c_str(), people);
  absl::Status written = WriteOutputs(output_, *sweep);
  if (!written.ok()) return written;
  return compare::ExitStatus(*sweep);
}

}  // namespace

void AddSweepCommand(CLI::App& bench, Program& program) {
  auto command = std::make_shared<SweepCommand>(program);
  CLI::App& app = *bench.add_subcommand(
      "sweep", "Latency at a ladder of rates, and the highest rate with p99 under a bound");
  command->AddFlagsTo(*app.fallthrough());
  app.callback([command, &program] { program.run = [command] { return command->Run(); }; });
}

}  // namespace martlet::cli
