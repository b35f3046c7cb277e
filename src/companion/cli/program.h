// The result of parsing the command line.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/cli/cli11.h"
#include "companion/cli/connection_flags.h"

namespace martlet::cli {

/// Filled while the command line is parsed, and run afterwards.
///
/// Each verb adds its subcommand to the app. The callback of the subcommand sets `run`, which owns
/// its data and returns the exit status. An error is printed, and the status is then 1.
struct Program {
  std::vector<std::string> arguments;  // the whole command line, starting with the program's name
  ConnectionFlags connection;
  std::function<absl::StatusOr<int>()> run;
  std::string refusal;  // why a flag of the `nats` command is not supported
};

/// Hides `names` ("-J,--jetstream") in the help, and refuses them with the message `why`.
void RefuseFlag(CLI::App& verb, Program& program, const std::string& names, const std::string& why);
/// The same for an option with a value.
void RefuseOption(CLI::App& verb, Program& program, const std::string& names,
                  const std::string& why);

inline constexpr char kNeedsJetStream[] = "is for JetStream and known to the nats command only";

}  // namespace martlet::cli
