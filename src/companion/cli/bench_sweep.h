// `martlet bench sweep`.
#pragma once

#include "companion/cli/cli11.h"
#include "companion/cli/program.h"

namespace martlet::cli {

/// Adds the command to `bench`. `program` must outlive the parsing.
void AddSweepCommand(CLI::App& bench, Program& program);

}  // namespace martlet::cli
