// The command line of `martlet bench`, the load generator.
#pragma once

#include "companion/cli/cli11.h"
#include "companion/cli/program.h"

namespace martlet::cli {

/// Adds `bench` to the app. `program` must outlive the parsing.
void AddBenchCommands(CLI::App& app, Program& program);

}  // namespace martlet::cli
