#include "companion/cli/bench_method.h"

#include <CLI/CLI.hpp>
#include <vector>

#include "base/cpus.h"
#include "companion/cli/bench_output.h"
#include "companion/cli/interrupt.h"
#include "companion/cli/units.h"
#include "companion/compare/placement.h"
#include "companion/doctor/verdict.h"
#include "companion/load/run.h"

namespace martlet::cli {
namespace {

absl::Status PlaceServers(const MethodFlags& flags, compare::Options& options) {
  std::vector<int> server_cpus;
  if (!flags.unpinned) {
    compare::Placement placement = compare::Place(compare::ReadCpus());
    server_cpus = std::move(placement.server_cpus);
    options.load_cpus = std::move(placement.load_cpus);
    options.warnings = std::move(placement.warnings);
  }
  const auto take = [](const std::string& text, std::vector<int>& cpus) {
    if (text.empty()) return absl::OkStatus();
    auto parsed = ParseCpuList(text);
    if (!parsed.ok()) return parsed.status();
    cpus = *std::move(parsed);
    return absl::OkStatus();
  };
  absl::Status status = take(flags.server_cpus, server_cpus);
  status.Update(take(flags.load_cpus, options.load_cpus));
  for (compare::Server& server : options.servers) server.cpus = server_cpus;
  return status;
}

}  // namespace

void MethodFlags::AddServersTo(CLI::App& app, size_t required, bool takes_urls) {
  static constexpr std::array<const char*, kServersMax> kNames = {"-a", "-b", "-c", "-d"};
  CLI::Option_group& group = *app.add_option_group("Servers");
  for (size_t i = 0; i < kServersMax; ++i) {
    auto* const option =
        group.add_option(kNames[i], servers[i],
                         std::string(i == 0 ? "Command that starts the baseline server"
                                            : "Command that starts another server") +
                             (takes_urls ? ", or its URL" : ""));
    option->type_name(takes_urls ? "CMD|URL" : "CMD");
    if (i < required) option->required();
    if (!servers[i].empty()) option->capture_default_str();
    group
        .add_option(std::string("--name-") + (kNames[i] + 1), labels[i],
                    "Name of the server in reports")
        ->type_name("NAME");
  }
}

CLI::App& MethodFlags::AddRoundsTo(CLI::App& app) {
  CLI::Option_group& method = *app.add_option_group("Method");
  method.add_option("--rounds", rounds, "Runs of each scenario on each server")
      ->capture_default_str()
      ->type_name("N");
  method.add_option("--tries", tries, "Attempts at a run that other load disturbs")
      ->capture_default_str()
      ->type_name("N");
  method.add_option("--seed", seed, "Seed for the order of runs and the message contents")
      ->type_name("N");
  return method;
}

CLI::App& MethodFlags::AddMethodTo(CLI::App& app) {
  CLI::App& method = AddRoundsTo(app);
  method.add_flag("--unpinned", unpinned, "Let servers and load run on any CPU");
  method.add_option("--server-cpus", server_cpus, "CPUs for the server (default: the last core)")
      ->type_name("LIST");
  method.add_option("--load-cpus", load_cpus, "CPUs for the load (default: the other cores)")
      ->type_name("LIST");
  return method;
}

absl::StatusOr<compare::Options> MethodFlags::Make(const Program& program) const {
  compare::Options options;
  for (size_t i = 0; i < kServersMax; ++i) {
    if (servers[i].empty()) continue;
    auto server = compare::ParseServer(labels[i], servers[i]);
    if (!server.ok()) return server.status();
    program.connection.ApplyTo(server->target);
    options.servers.push_back(*std::move(server));
  }
  if (absl::Status placed = PlaceServers(*this, options); !placed.ok()) return placed;
  options.rounds = rounds;
  options.tries_max = tries;
  if (!seed.empty()) {
    const auto number = ParseCount(seed);
    if (!number.ok()) return number.status();
    options.seed = static_cast<uint64_t>(*number);
  }
  options.provenance = MakeProvenance(program.arguments);
  const bool pinned = !options.servers.empty() && !options.servers[0].cpus.empty();
  const std::vector<int> all = base::AllowedCpus();
  options.examine_host = [all] { return doctor::HostVerdict(all); };
  options.measure_cpus = [cpus = pinned ? options.servers[0].cpus : all] {
    return doctor::LatencyVerdict(cpus);
  };
  return options;
}

absl::StatusOr<load::Result> RunUntilInterrupted(const load::Plan& plan,
                                                 const load::OnInterval& on_interval) {
  return load::Run(plan, on_interval, Interrupted);
}

}  // namespace martlet::cli
