// The origin of the figures, which every report shows. Plain data.
#pragma once

#include <string>
#include <vector>

#include "companion/load/result.h"
#include "companion/measure/machine.h"

namespace martlet::report {

/// Where, when and by which command the figures were measured. The texts can come from outside, so
/// every writer escapes them.
struct Provenance {
  std::string command_line;  // as typed, quoted for a shell
  std::string version;       // of this tool: "martlet 0.1.0"
  std::string date;          // RFC 3339, "2026-01-31T12:00:00Z"
  measure::Machine machine;
};

}  // namespace martlet::report
