// `martlet bench compare` and `martlet bench suite`.
#pragma once

#include "companion/cli/cli11.h"
#include "companion/cli/program.h"

namespace martlet::cli {

/// Adds both commands to `bench`. `program` must outlive the parsing.
void AddCompareCommands(CLI::App& bench, Program& program);

}  // namespace martlet::cli
