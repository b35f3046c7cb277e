// `martlet doctor`: says what about a host costs latency.
#include <CLI/CLI.hpp>
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <iterator>
#include <memory>
#include <optional>
#include <string>
#include <unistd.h>

#include <absl/status/statusor.h>
#include <absl/strings/str_cat.h>

#include "base/cpu_list.h"
#include "companion/cli/bench_output.h"
#include "companion/cli/host_flags.h"
#include "companion/cli/interrupt.h"
#include "companion/cli/log.h"
#include "companion/cli/verbs.h"
#include "companion/doctor/bucket_check.h"
#include "companion/doctor/capture.h"
#include "companion/doctor/config_checks.h"
#include "companion/doctor/findings_text.h"
#include "companion/doctor/latency_probe.h"
#include "companion/doctor/live_tree.h"

namespace martlet::cli {
namespace {

struct DoctorFlags {
  HostFlags host;
  std::string capture;
  bool json = false;
  bool all = false;
  bool list = false;
  bool latency = false;
  std::string cpus;
  double seconds = 2;
};

absl::StatusOr<int> ExamineHost(const DoctorFlags& flags) {
  host::Texts only = flags.host.only;
  const bool names_bucket = std::erase(only, "offload") + std::erase(only, "offload.bucket") > 0;
  const bool names_config = std::erase(only, "config") > 0;
  const bool wants_all = flags.host.only.empty();
  const std::optional<Options> options =
      names_bucket || names_config || wants_all ? flags.host.FindOptions() : std::nullopt;
  const OffloadOptions offload =
      options && (names_bucket || wants_all) ? options->jetstream.offload : OffloadOptions();
  const absl::StatusOr<doctor::Checks> checks =
      !wants_all && only.empty() ? doctor::Checks() : doctor::SelectChecks(only);
  if (!checks.ok()) return checks.status();
  if (flags.list) {
    Print(doctor::ChecksMarkdown(*checks));
    return 0;
  }
  doctor::LiveTree live;
  host::FileTree folder(flags.host.root);
  host::Tree& source = flags.host.root.empty() ? live : folder;
  const absl::StatusOr<host::Setup> setup = flags.host.FindSetup(source);
  if (!setup.ok()) return setup.status();
  if (flags.host.root.empty() && doctor::NeedSamples(*checks))
    live.Sample(doctor::CounterFiles(setup->cards), std::chrono::seconds(1));
  doctor::Capture tree(source);
  doctor::Results results = doctor::Examiner(tree, *setup, flags.host.host_is_mine).Run(*checks);
  if (names_config && !options)
    return absl::InvalidArgumentError("--only config needs a file: -c FILE");
  if (options && (names_config || wants_all))
    std::ranges::move(doctor::CheckConfiguration(*options), std::back_inserter(results));
  if (names_bucket || !offload.url.empty()) results.push_back(doctor::CheckBucket(offload));
  const std::string repeated = flags.host.Repeated();
  Print(flags.json ? doctor::FindingsJson(results, *setup, repeated, tree)
                   : doctor::FindingsText(results, *setup, repeated,
                                          {WantsColour(STDOUT_FILENO), flags.all}));
  if (!flags.capture.empty()) {
    if (absl::Status saved = tree.Save(flags.capture, *setup); !saved.ok()) return saved;
  }
  return doctor::ExitStatus(results);
}

absl::StatusOr<doctor::Latencies> MeasureEachCpu(const DoctorFlags& flags, const host::Setup& setup,
                                                 host::Tree& tree) {
  if (!(flags.seconds >= 0.01 && flags.seconds <= 3600))
    return absl::InvalidArgumentError("--seconds must be from 0.01 to 3600");
  const std::string online =
      tree.Read("/sys/devices/system/cpu/online").value_or(base::FormatCpuList(setup.affinity));
  const absl::StatusOr<host::Cpus> cpus =
      base::ParseCpuList(flags.cpus.empty() ? online : flags.cpus);
  if (!cpus.ok())
    return absl::InvalidArgumentError(absl::StrCat("--cpus: ", cpus.status().message()));
  if (!flags.json) Print(doctor::LatencyHeading());
  doctor::Latencies latencies;
  for (const int cpu : *cpus) {
    if (Interrupted()) break;
    std::fflush(stdout);
    const auto latency = doctor::MeasureCpu(
        cpu, setup, std::chrono::nanoseconds(static_cast<int64_t>(flags.seconds * 1e9)));
    if (flags.cpus.empty() && absl::IsPermissionDenied(latency.status())) continue;
    if (!latency.ok()) return latency.status();
    if (!flags.json) Print(doctor::LatencyRow(*latency));
    latencies.push_back(*latency);
  }
  return latencies;
}

absl::StatusOr<int> ExamineLatency(const DoctorFlags& flags) {
  doctor::LiveTree tree;
  const absl::StatusOr<host::Setup> setup = flags.host.FindSetup(tree);
  if (!setup.ok()) return setup.status();
  if (setup->pid != 0) Log("A server is running: it and this measurement will disturb each other");
  const absl::StatusOr<doctor::Latencies> latencies = MeasureEachCpu(flags, *setup, tree);
  if (!latencies.ok()) return latencies.status();
  if (Interrupted()) return kInterruptedStatus;
  const host::Cpus best = doctor::RecommendCpus(*latencies, *setup, tree);
  const std::string advice = best.empty() ? "martlet doctor --profile latency shows likely causes"
                                          : "shard_cpus: \"" + base::FormatCpuList(best) + "\"";
  Print(flags.json ? doctor::LatencyJson(*latencies, best)
                   : doctor::FitnessText(*latencies) + "; " + advice + "\n");
  if (best.empty()) return 1;
  return std::ranges::count(*latencies, doctor::Fitness::kFit, doctor::Judge) > 0 ? 0 : 2;
}

}  // namespace

void AddDoctorCommand(CLI::App& app, Program& program) {
  auto flags = std::make_shared<DoctorFlags>();
  CLI::App* verb = app.add_subcommand(
      "doctor", "Find host settings that add latency (exit status 0, 1, or 2 for warnings)");
  flags->host.AddTo(*verb);
  verb->add_flag("--json", flags->json, "Print JSON");
  verb->add_flag("--all", flags->all, "Also show passed and skipped checks, and every command");
  verb->add_flag("--list", flags->list, "Print the checks as a Markdown table");
  verb->add_option("--capture", flags->capture, "Save the host settings, for --root")
      ->type_name("DIR");
  CLI::Option* latency =
      verb->add_flag("--latency", flags->latency, "Measure jitter and wake-up latency per CPU")
          ->excludes("--root", "--capture", "--only", "--list");
  verb->add_option("--cpus", flags->cpus, "The CPUs to measure (default: all)")
      ->type_name("LIST")
      ->needs(latency);
  verb->add_option("--seconds", flags->seconds, "Measurement time per CPU (default: 2)")
      ->type_name("N")
      ->needs(latency);
  verb->callback([&program, flags] {
    program.run = [flags] { return flags->latency ? ExamineLatency(*flags) : ExamineHost(*flags); };
  });
}

}  // namespace martlet::cli
