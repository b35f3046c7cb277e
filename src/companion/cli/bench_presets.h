// The named scenarios of `martlet bench`.
#pragma once

#include <span>

#include "companion/cli/cli11.h"
#include "companion/load/plan.h"

namespace martlet::cli {

/// A scenario: its name, its question, and its initial plan, which flags can change.
struct Preset {
  const char* name;  // words of the command line: "fanout", "js pub sync"
  const char* help;
  void (*apply)(load::Plan& plan);
};

/// In the order of the help text.
std::span<const Preset> BenchPresets();

/// Adds a subcommand to `app` for each word of the preset's name, unless it is there, and returns
/// the last one.
CLI::App& AddScenario(CLI::App& app, const Preset& preset);

}  // namespace martlet::cli
