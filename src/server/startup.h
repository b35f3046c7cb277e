// Prepares the start of a server from the command line and the configuration file.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "config/config.h"
#include "config/recorded_files.h"
#include "handover/program.h"
#include "ops/command_line.h"

namespace martlet::server {

/// The settings of a server that is about to start.
struct Start {
  ops::Invocation invocation;
  Options options;                   // from the file, with the flags applied to them
  std::string digest;                // of the file; empty: no file
  std::string warnings;              // about the file, for standard error
  std::vector<std::string> ignored;  // for the log: keys that are not applied as written
  config::RecordedFiles files = {};  // from which the options and certificates were read
  handover::Program program = {};    // without a path the server cannot be upgraded
};

/// Performs all steps before a server is created: parses the arguments, reads the file, checks
/// both, and sends the signal of -sl. If the process must exit, the reason is in the reference's
/// words. Source: docs/internals/spec/config-and-cli.md sections 1 and 5; reference
/// ConfigureOptions and main.
///
/// `is_running`: the process has been serving with these settings, so neither the clock nor the
/// host's CPUs are a reason to refuse them.
std::variant<Start, ops::ExitNow> Prepare(std::span<const std::string_view> arguments,
                                          config::Environment& environment,
                                          bool is_running = false);

/// Runs a server until it ends, and returns the exit code.
int Serve(Start start, std::string argv0);

}  // namespace martlet::server
