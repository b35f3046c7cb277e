// `martlet bench scale`: servers on 1, 2, 4 ... cores.
#pragma once

#include "companion/cli/cli11.h"
#include "companion/cli/program.h"

namespace martlet::cli {

void AddScaleCommand(CLI::App& bench, Program& program);

}  // namespace martlet::cli
