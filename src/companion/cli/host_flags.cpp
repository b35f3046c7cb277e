#include "companion/cli/host_flags.h"

#include <CLI/CLI.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <absl/status/statusor.h>
#include <absl/strings/ascii.h>
#include <absl/strings/str_cat.h>
#include <absl/strings/str_replace.h>

#include "base/cpus.h"
#include "base/tuning_text.h"
#include "companion/doctor/live_tree.h"
#include "companion/doctor/setup_file.h"
#include "companion/doctor/threads.h"
#include "companion/measure/process.h"
#include "config/config.h"
#include "config/system_environment.h"
#include "host/cpu_plan.h"
#include "ops/published_state.h"

namespace martlet::cli {
namespace {

constexpr char kInstalledConfig[] = "/etc/martlet/martlet.conf";

// The server may have CPUs that this process lacks: in its own slice, or on a captured host.
class AnyCpuEnvironment : public config::SystemEnvironment {
 public:
  std::vector<int> UsableCpus() override { return {}; }
};

absl::StatusOr<Options> OptionsInFile(const std::string& path, const host::Cpus& affinity) {
  AnyCpuEnvironment environment;
  const absl::StatusOr<config::ReadResult> read = config::ReadConfig(path, environment);
  if (!read.ok()) return read.status();
  if (!read->problems.errors().empty())
    return absl::InvalidArgumentError(absl::StripAsciiWhitespace(read->problems.text()));
  Options options = read->config.options;
  if (!read->config.has_stream_shards)
    options.jetstream.shards = host::DefaultStreamShards(options, affinity, /*quota=*/0);
  return options;
}

// What it runs with, whatever its file says by now.
absl::StatusOr<Options> OptionsOfProcess(int pid) {
  absl::StatusOr<ops::PublishedState::Values> state = ops::PublishedState::Of(pid);
  if (!state.ok()) return state.status();
  const auto value = [&](std::string_view key) { return (*state)["config." + std::string(key)]; };
  Options options;
  options.host = value("host");
  options.profile = doctor::ProfileNamed(value("profile")).value_or(options.profile);
  // The default depends on JetStream, on the quota, and on the binaries before an upgrade.
  const std::optional<measure::ProcessUse> use = measure::ReadProcess(pid);
  if (!use) return absl::NotFoundError("the server has ended");
  options.shards = static_cast<int>(use->shards);
  options.max_connections = host::ParseNumber(value("max_connections")).value_or(0);
  for (size_t i = 0; i < base::kTuningKeyCount; ++i) {
    const auto key = static_cast<base::TuningKey>(i);
    base::SetTuning(key, value(base::TuningName(key)), options.tuning);
  }
  return options;
}

// 0 unless exactly one server runs, and this user may look into it.
int OnlyServer(host::Tree& tree) {
  const host::Setup none;
  host::Exam exam(tree, none);
  const std::vector<int64_t> pids = doctor::ProcessesNamed(exam, "martlet-server");
  const int pid = pids.size() == 1 ? static_cast<int>(pids[0]) : 0;
  return pid != 0 && ops::PublishedState::Of(pid).ok() ? pid : 0;
}

absl::StatusOr<host::Setup> LiveSetup(const HostFlags& flags, host::Tree& tree) {
  const int pid = flags.pid == 0 && flags.config.empty() ? OnlyServer(tree) : flags.pid;
  const host::Cpus affinity = pid == 0 ? base::AllowedCpus() : doctor::AffinityOf(pid);
  absl::StatusOr<Options> options = Options();
  if (pid != 0) {
    options = OptionsOfProcess(pid);
  } else if (!flags.config.empty() || tree.Read(kInstalledConfig).ok()) {
    options = OptionsInFile(flags.config.empty() ? kInstalledConfig : flags.config, affinity);
  }
  if (!options.ok()) return options.status();
  if (affinity.empty()) return absl::NotFoundError("the server has ended");
  host::Setup setup = host::SetupOf(*options, affinity, tree);
  setup.pid = pid;
  setup.cards = doctor::CardsOf(options->host);
  return setup;
}

absl::StatusOr<host::Setup> CapturedSetup(const HostFlags& flags, host::Tree& tree) {
  const absl::StatusOr<doctor::SetupFile> captured =
      doctor::ReadSetupFile(tree, doctor::kCapturedSetup);
  if (!captured.ok())
    return absl::InvalidArgumentError(
        absl::StrCat(flags.root, " is not a capture: ", captured.status().message()));
  if (flags.config.empty()) return captured->setup;
  const absl::StatusOr<Options> options = OptionsInFile(flags.config, captured->setup.affinity);
  if (!options.ok()) return options.status();
  host::Setup setup = host::SetupOf(*options, captured->setup.affinity, tree);
  setup.pid = captured->setup.pid;
  setup.cards = captured->setup.cards;
  return setup;
}

}  // namespace

void HostFlags::AddTo(CLI::App& verb) {
  CLI::Option* file =
      verb.add_option("-c,--config", config, "The server's configuration file")->type_name("FILE");
  CLI::Option* process = verb.add_option("--pid", pid, "A running server (default: the only one)")
                             ->type_name("PID")
                             ->excludes(file);
  verb.add_option("--profile", profile, "Server profile: balanced, latency or throughput")
      ->type_name("NAME");
  verb.add_option("--only", only, "Only these checks or groups, such as cpu,nic.rps")
      ->type_name("ID,...")
      ->delimiter(',');
  verb.add_option("--root", root, "Use a captured tree in place of this host")
      ->type_name("DIR")
      ->check(CLI::ExistingDirectory.description(""))
      ->excludes(process);
  verb.add_flag("--host-is-mine", host_is_mine, "Treat a container or a shared host as your own");
}

std::string HostFlags::Repeated() const {
  std::string flags;
  if (!config.empty())
    absl::StrAppend(&flags, " -c '", absl::StrReplaceAll(config, {{"'", "'\\''"}}), "'");
  if (pid != 0) absl::StrAppend(&flags, " --pid ", pid);
  if (!profile.empty()) absl::StrAppend(&flags, " --profile ", profile);
  if (host_is_mine) flags += " --host-is-mine";
  return flags;
}

std::optional<Options> HostFlags::FindOptions() const {
  if (pid != 0 || !root.empty()) return std::nullopt;
  absl::StatusOr<Options> options =
      OptionsInFile(config.empty() ? kInstalledConfig : config, base::AllowedCpus());
  if (!options.ok()) return std::nullopt;
  return *std::move(options);
}

absl::StatusOr<host::Setup> HostFlags::FindSetup(host::Tree& tree) const {
  const std::optional<Profile> named = doctor::ProfileNamed(profile);
  if (!named && !profile.empty())
    return absl::InvalidArgumentError("--profile must be balanced, latency or throughput");
  absl::StatusOr<host::Setup> setup =
      root.empty() ? LiveSetup(*this, tree) : CapturedSetup(*this, tree);
  if (setup.ok() && named) setup->profile = *named;
  return setup;
}

}  // namespace martlet::cli
