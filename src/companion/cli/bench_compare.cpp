#include "companion/cli/bench_compare.h"

#include <CLI/CLI.hpp>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "companion/cli/bench_flags.h"
#include "companion/cli/bench_method.h"
#include "companion/cli/bench_output.h"
#include "companion/cli/bench_progress.h"
#include "companion/compare/compare.h"
#include "companion/compare/placement.h"
#include "companion/compare/suite.h"
#include "companion/report/comparison.h"

namespace martlet::cli {
namespace {

/// The flags of compare and suite, and the comparison.
class CompareCommand {
 public:
  enum class Kind : uint8_t { kCompare, kSuite };

  CompareCommand(Kind kind, const Program& program) : kind_(kind), program_(program) {}

  void AddFlagsTo(CLI::App& app);
  /// The exit status, compare::ExitStatus's.
  absl::StatusOr<int> Run();

 private:
  absl::StatusOr<compare::Options> MakeOptions() const;
  absl::Status AddScenarios(compare::Options& options) const;
  void List(const std::vector<compare::SuiteEntry>& entries) const;

  Kind kind_;
  const Program& program_;
  MethodFlags method_;
  std::vector<std::string> patterns_;
  std::vector<std::string> runs_;
  size_t extra_rounds_ = kind_ == Kind::kSuite ? 6 : 0;
  bool quick_ = false;
  bool list_ = false;
  compare::ExitRules exit_rules_;
  OutputFlags output_;
};

void CompareCommand::AddFlagsTo(CLI::App& app) {
  if (kind_ == Kind::kSuite) method_.servers = {"nats-server", "martlet-server", "", ""};
  method_.AddServersTo(app, kind_ == Kind::kCompare ? 2 : 0);
  CLI::Option_group& what = *app.add_option_group("Scenarios");
  what.add_option("--scenarios", patterns_,
                  "Scenarios of the published set, by name: fanout-*,pub-16,!*-16")
      ->delimiter(',')
      ->type_name("GLOB,...");
  if (kind_ == Kind::kCompare) {
    what.add_option("--run", runs_, "Scenario of your own: \"fanout --subs 100 --size 1KiB\"")
        ->type_name("TEXT");
  }
  what.add_flag("--quick", quick_, "Run fewer and shorter scenarios");
  what.add_flag("--list", list_, "List the scenarios without running them");
  CLI::App& method = method_.AddMethodTo(app);
  method
      .add_option("--extra-rounds", extra_rounds_,
                  "Further rounds for scenarios whose figures scatter")
      ->capture_default_str()
      ->type_name("N");
  method.add_flag("--fail-when-worse", exit_rules_.when_worse,
                  "Exit with status 3 if a server is worse than the first");
  output_.AddTo(app);
  output_.AddMarkdownTo(app);
}

absl::Status CompareCommand::AddScenarios(compare::Options& options) const {
  for (const std::string& run : runs_) {
    auto plan = ParseScenario(run);
    if (!plan.ok()) return plan.status();
    options.scenarios.push_back(
        {.id = load::DescribePlan(*plan), .question = run, .plan = *std::move(plan)});
  }
  if (!runs_.empty() && patterns_.empty()) return absl::OkStatus();
  const auto load_cpus = static_cast<unsigned>(
      options.load_cpus.empty() ? compare::ReadCpus().cpus.size() : options.load_cpus.size());
  const bool quick = quick_ || (kind_ == Kind::kCompare && patterns_.empty());
  auto chosen =
      compare::SelectEntries(compare::Suite(compare::ReadSuiteSize(load_cpus, quick)), patterns_);
  if (!chosen.ok()) return chosen.status();
  for (compare::SuiteEntry& entry : *chosen) options.scenarios.push_back(std::move(entry));
  return absl::OkStatus();
}

absl::StatusOr<compare::Options> CompareCommand::MakeOptions() const {
  auto options = method_.Make(program_);
  if (!options.ok()) return options;
  if (absl::Status added = AddScenarios(*options); !added.ok()) return added;
  for (compare::SuiteEntry& entry : options->scenarios) {
    entry.plan.backend = program_.connection.backend();
  }
  options->extra_rounds = extra_rounds_;
  return options;
}

void CompareCommand::List(const std::vector<compare::SuiteEntry>& entries) const {
  for (const compare::SuiteEntry& entry : entries) {
    std::printf("%-28s %s\n", entry.id.c_str(), entry.question.c_str());
  }
}

absl::StatusOr<int> CompareCommand::Run() {
  const auto options = MakeOptions();
  if (!options.ok()) return options.status();
  if (list_) {
    List(options->scenarios);
    return 0;
  }
  if (absl::Status writable = output_.CheckWritable(); !writable.ok()) return writable;
  FILE* const people = output_.for_people() ? stdout : stderr;
  ProgressLine line(people, output_.quiet);
  const auto outcome =
      compare::RunComparison(*options, RunUntilInterrupted,
                             [&](const compare::Progress& progress) { line.Show(progress); });
  line.Done();
  if (!outcome.ok()) return outcome.status();
  std::fputs(report::ComparisonText(outcome->comparison, WantsColour(fileno(people))).c_str(),
             people);
  absl::Status written = WriteOutputs(output_, *outcome);
  if (!written.ok()) return written;
  return compare::ExitStatus(*outcome, exit_rules_);
}

}  // namespace

void AddCompareCommands(CLI::App& bench, Program& program) {
  const auto add = [&](const char* name, const char* help, CompareCommand::Kind kind) {
    auto command = std::make_shared<CompareCommand>(kind, program);
    CLI::App& app = *bench.add_subcommand(name, help)->fallthrough();
    command->AddFlagsTo(app);
    app.callback([command, &program] { program.run = [command] { return command->Run(); }; });
  };
  add("compare", "Compare servers: medians, ratios and a verdict for each scenario",
      CompareCommand::Kind::kCompare);
  add("suite", "Compare nats-server and martlet-server with the published scenarios",
      CompareCommand::Kind::kSuite);
}

}  // namespace martlet::cli
