#include "server/startup.h"

#include <utility>

#include "config/validate.h"
#include "ops/process_signal.h"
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

// The reference's answer, and below it what is missing here.
ExitNow CheckFile(const ops::Invocation& invocation,
                  const absl::StatusOr<config::ReadResult>& read) {
  if (!read.ok()) return Refuse(std::string(read.status().message()));
  const std::string missing = Missing(invocation, read->config);
  if (!read->problems.none()) return Refuse(read->problems.text() + missing);
  ExitNow exit{.err = "nats-server: configuration file " + invocation.config_file + " is valid (" +
                      read->config.digest + ")"};
  if (!missing.empty()) {
    exit.err += ", but needs features that this release of martlet-server lacks:";
    exit.code = 1;
  }
  exit.err += "\n" + missing + read->problems.notes();
  return exit;
}

}  // namespace

std::variant<Start, ExitNow> Prepare(std::span<const std::string_view> arguments,
                                     config::Environment& environment) {
  ops::CommandLine command = ops::ParseCommandLine(arguments);
  if (auto* exit = std::get_if<ExitNow>(&command)) return std::move(*exit);
  Start start{.invocation = std::get<ops::Invocation>(std::move(command))};
  const ops::Invocation& invocation = start.invocation;
  if (!invocation.signal.empty()) {
    const absl::Status sent = ops::SendSignal(invocation.signal);
    return sent.ok() ? ExitNow{} : Refuse(std::string(sent.message()));
  }

  config::Config config;
  if (!invocation.config_file.empty()) {
    absl::StatusOr<config::ReadResult> read =
        config::ReadConfig(invocation.config_file, environment);
    if (invocation.check_config) return CheckFile(invocation, read);
    if (!read.ok()) return Refuse(std::string(read.status().message()));
    if (!read->problems.errors().empty()) {
      return Refuse(read->problems.text() + Missing(invocation, read->config));
    }
    start.warnings = read->problems.text();
    start.digest = read->config.digest;
    config = std::move(read->config);
  } else if (invocation.check_config) {
    return Refuse("must specify [-c, --config] option to check configuration file syntax");
  }

  if (std::string missing = Missing(invocation, config); !missing.empty()) {
    missing.pop_back();
    return Refuse(missing);
  }
  if (const std::string wrong = invocation.Problem(config.options); !wrong.empty()) {
    return Refuse(wrong);
  }
  config.options = invocation.Over(std::move(config.options));
  if (const std::string wrong = config::Validate(config); !wrong.empty()) return Refuse(wrong);
  if (const absl::Status fits = tuning::CheckOnThisHost(config.options); !fits.ok()) {
    return Refuse(std::string(fits.message()));
  }
  start.options = std::move(config.options);
  return start;
}

}  // namespace martlet::server
