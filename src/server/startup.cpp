#include "server/startup.h"

#include <utility>

#include "base/cpu_quota.h"
#include "base/cpus.h"
#include "config/adjustments.h"
#include "config/empty_values.h"
#include "config/plan.h"
#include "config/validate.h"
#include "host/cpu_plan.h"
#include "ops/process_signal.h"
#include "ops/signals.h"
#include "server/server.h"
#include "tuning/tuner.h"

namespace martlet::server {
namespace {

using ops::ExitNow;
using ops::Refuse;

// All that keeps this release from running what is asked for, told at once.
std::string Missing(const ops::Invocation& invocation, const config::Config& config) {
  std::string lines = config::MissingFeatures(config);
  for (const std::string& flag : invocation.unsupported) {
    lines += "flag -" + flag + " is not supported yet\n";
  }
  return lines;
}

// Applies the flags. Returns why a server would not start with the result, or an empty text.
std::string ApplyAndCheck(const ops::Invocation& invocation, config::Config& config,
                          bool is_running = false) {
  if (std::string wrong = invocation.Problem(config.options); !wrong.empty()) return wrong;
  config.options = invocation.Over(std::move(config.options));
  if (is_running) return config::Validate(config, &config.options);
  if (std::string wrong = config::Validate(config); !wrong.empty()) return wrong;
  return std::string(tuning::CheckOnThisHost(config.options).message());
}

// The reference's answer, and below it what is missing here. Sets `options` if the file is valid.
ExitNow CheckFile(const ops::Invocation& invocation, const std::string& path,
                  config::Environment& environment, Options& options) {
  absl::StatusOr<config::ReadResult> read = config::ReadConfig(path, environment);
  if (!read.ok()) return Refuse(std::string(read.status().message()));
  config::Config& config = read->config;
  const std::string missing = Missing(invocation, config);
  // Warnings fail the test of a file, but they do not prevent a reload.
  const bool sound =
      path == invocation.config_file ? read->problems.none() : read->problems.errors().empty();
  if (!sound) return Refuse(read->problems.text() + missing);
  ExitNow exit{.err =
                   "nats-server: configuration file " + path + " is valid (" + config.digest + ")"};
  if (missing.empty()) {
    std::string wrong = ApplyAndCheck(invocation, config);
    if (wrong.empty()) wrong = config::CheckMonitor(config.options);
    if (!wrong.empty()) return Refuse(wrong);
  } else {
    exit.err += ", but needs features that this release of martlet-server lacks:";
    exit.code = 1;
  }
  exit.err += "\n" + missing + read->problems.notes();
  for (const auto& lines : {config.ignored, config::Adjustments(config.options)}) {
    for (const std::string& line : lines) exit.err += "    " + line + "\n";
  }
  options = std::move(config.options);
  return exit;
}

// For -t, with or without --test_reload.
ExitNow CheckFiles(const ops::Invocation& invocation, config::Environment& environment) {
  constexpr int kNeedsRestart = 3;
  if (invocation.config_file.empty()) {
    return Refuse("must specify [-c, --config] option to check configuration file syntax");
  }
  Options running;
  ExitNow exit = CheckFile(invocation, invocation.config_file, environment, running);
  if (exit.code != 0 || invocation.test_reload.empty()) return exit;
  Options wanted;
  ExitNow next = CheckFile(invocation, invocation.test_reload, environment, wanted);
  if (next.code != 0) return next;
  if (const std::string refusal = config::Compare(running, wanted).Refusal(); !refusal.empty()) {
    return {.err = Refuse(refusal).err, .code = kNeedsRestart};
  }
  exit.err += "nats-server: configuration file " + invocation.test_reload + " can be reloaded\n";
  return exit;
}

}  // namespace

std::variant<Start, ExitNow> Prepare(std::span<const std::string_view> arguments,
                                     config::Environment& environment, bool is_running) {
  ops::CommandLine command = ops::ParseCommandLine(arguments);
  if (auto* exit = std::get_if<ExitNow>(&command)) return std::move(*exit);
  Start start{.invocation = std::get<ops::Invocation>(std::move(command))};
  const ops::Invocation& invocation = start.invocation;
  if (!invocation.signal.empty()) {
    ops::AllowSignals();
    std::string reports;
    const absl::Status sent = ops::SendSignal(invocation.signal, &reports);
    ExitNow exit = sent.ok() ? ExitNow{} : Refuse(std::string(sent.message()));
    exit.out = std::move(reports);
    return exit;
  }
  for (const auto& [name, value] : invocation.Values()) {
    if (const std::string wrong = config::CheckEmptyFlag(name, value); !wrong.empty())
      return Refuse(wrong);
  }
  if (invocation.check_config) return CheckFiles(invocation, environment);
  if (!invocation.test_reload.empty()) {
    return Refuse("--test_reload can only be used together with -t");
  }

  config::Config config;
  if (!invocation.config_file.empty()) {
    config::RecordingEnvironment recording(environment, start.files);
    absl::StatusOr<config::ReadResult> read = config::ReadConfig(invocation.config_file, recording);
    if (!read.ok()) return Refuse(std::string(read.status().message()));
    if (!read->problems.errors().empty()) {
      return Refuse(read->problems.text() + Missing(invocation, read->config));
    }
    start.warnings = read->problems.text();
    start.digest = read->config.digest;
    config = std::move(read->config);
  }

  if (std::string missing = Missing(invocation, config); !missing.empty()) {
    missing.pop_back();
    return Refuse(missing);
  }
  if (const std::string wrong = ApplyAndCheck(invocation, config, is_running); !wrong.empty()) {
    return Refuse(wrong);
  }
  if (!config.has_stream_shards && config.options.cluster.port != 0) {
    config.options.jetstream.shards =
        host::DefaultStreamShards(config.options, base::AllowedCpus(), base::CpuQuota());
  }
  start.ignored = std::move(config.ignored);
  start.options = std::move(config.options);
  return start;
}

int Serve(Start start, std::string argv0) {
  return Server(std::move(start), std::move(argv0)).Run();
}

}  // namespace martlet::server
