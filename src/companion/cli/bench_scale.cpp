#include "companion/cli/bench_scale.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cstdio>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <absl/strings/numbers.h>

#include "base/cpu_quota.h"
#include "companion/cli/bench_flags.h"
#include "companion/cli/bench_method.h"
#include "companion/cli/bench_output.h"
#include "companion/cli/bench_progress.h"
#include "companion/cli/text.h"
#include "companion/cli/units.h"
#include "companion/compare/command.h"
#include "companion/compare/scaling.h"

namespace martlet::cli {
namespace {

/// Labels the servers that have no name: by their programs if these differ, else "a" to "d".
void LabelServers(std::vector<compare::Server>& servers) {
  std::vector<std::string> names;
  for (const compare::Server& server : servers) {
    const auto command = compare::ParseCommand(server.command);
    const std::string program = command.ok() ? command->words.front() : server.target.url();
    names.push_back(server.label.empty() ? program.substr(program.rfind('/') + 1) : server.label);
  }
  const bool differ = std::set<std::string>(names.begin(), names.end()).size() == names.size();
  for (size_t i = 0; i < servers.size(); ++i) {
    if (!servers[i].label.empty()) continue;
    servers[i].label = differ ? names[i] : std::string(1, static_cast<char>('a' + i));
  }
}

/// The flags of the command, and its runs.
class ScaleCommand {
 public:
  explicit ScaleCommand(const Program& program) : program_(program) {
    method_.servers = {"nats-server", "martlet-server", "", ""};
    method_.labels = {};
    method_.rounds = 3;
  }

  void AddFlagsTo(CLI::App& app);
  absl::StatusOr<int> Run();

 private:
  absl::StatusOr<compare::ScalingRequest> MakeRequest() const;
  absl::StatusOr<compare::Options> MakeOptions(const compare::CpuSet& cpus) const;

  const Program& program_;
  std::string run_ = "mix";
  std::vector<std::string> cores_;
  std::string rate_ = "5k";
  MethodFlags method_;
  OutputFlags output_;
};

void ScaleCommand::AddFlagsTo(CLI::App& app) {
  method_.AddServersTo(app, 0, /*takes_urls=*/false);
  CLI::Option_group& steps = *app.add_option_group("Steps");
  steps.add_option("--run", run_, "The load for each core: \"fanout --subs 10 --duration 1s\"")
      ->capture_default_str()
      ->type_name("TEXT");
  steps.add_option("--cores", cores_, "Cores for the server (1,2,4 ... half of the machine)")
      ->delimiter(',')
      ->type_name("N,...");
  steps.add_option("--rate", rate_, "Messages per second and core at which p99 is measured")
      ->capture_default_str()
      ->type_name("N");
  method_.AddRoundsTo(app);
  output_.AddForSweepTo(app);
  app.footer(
      "Servers must be commands. For the mix, one without -c is given the users of the mix.");
}

absl::StatusOr<compare::ScalingRequest> ScaleCommand::MakeRequest() const {
  compare::ScalingRequest request;
  auto plan = ParseScenario(run_);
  if (!plan.ok()) return plan.status();
  if (run_.find("--rate") != run_.npos) {
    return absl::InvalidArgumentError("--run: leave out --rate, and give it to scale itself");
  }
  request.plan = *std::move(plan);
  request.plan.backend = program_.connection.backend();
  for (const std::string& text : cores_) {
    unsigned cores = 0;
    if (!absl::SimpleAtoi(text, &cores)) {
      return absl::InvalidArgumentError("--cores: \"" + text + "\" is not a number of cores");
    }
    request.cores.push_back(cores);
  }
  const auto rate = ParseCount(rate_);
  if (!rate.ok()) return InFlag("--rate", rate.status());
  request.rate = *rate;
  return request;
}

absl::StatusOr<compare::Options> ScaleCommand::MakeOptions(const compare::CpuSet& cpus) const {
  auto options = method_.Make(program_);
  if (!options.ok()) return options;
  LabelServers(options->servers);
  options->warnings.clear();  // they are about the placement on one core
  const double quota = base::CpuQuota();
  if (quota > 0 && quota < static_cast<double>(cpus.cpus.size())) {
    options->warnings.push_back("the control group limits server and load together to " +
                                report::Decimal(quota, 1) + " CPUs");
  }
  return options;
}

absl::StatusOr<int> ScaleCommand::Run() {
  const auto request = MakeRequest();
  if (!request.ok()) return request.status();
  const compare::CpuSet cpus = compare::ReadCpus();
  auto options = MakeOptions(cpus);
  if (!options.ok()) return options.status();
  if (std::ranges::count(std::array{output_.json, output_.html, output_.markdown, output_.svg},
                         "-") > 1)
    return absl::InvalidArgumentError("only one output can be \"-\"");
  if (absl::Status writable = output_.CheckWritable(); !writable.ok()) return writable;
  FILE* const people = output_.for_people() ? stdout : stderr;
  ProgressLine line(people, output_.quiet);
  const auto scaling = compare::RunScaling(*std::move(options), *request, cpus, RunUntilInterrupted,
                                           [&](const compare::Progress& now) { line.Show(now); });
  line.Done();
  if (!scaling.ok()) return scaling.status();
  std::fputs(report::ScalingText(*scaling, WantsColour(fileno(people))).c_str(), people);
  absl::Status written = WriteOutputs(output_, *scaling);
  if (!written.ok()) return written;
  return compare::ExitStatus(*scaling);
}

}  // namespace

void AddScaleCommand(CLI::App& bench, Program& program) {
  auto command = std::make_shared<ScaleCommand>(program);
  CLI::App& app = *bench.add_subcommand(
      "scale", "Rate, CPU per message and p99 of servers on 1, 2, 4 ... cores of this machine");
  command->AddFlagsTo(*app.fallthrough());
  app.callback([command, &program] { program.run = [command] { return command->Run(); }; });
}

}  // namespace martlet::cli
