// Writes the results of checks, for people and for programs.
#pragma once

#include <string>
#include <vector>

#include "companion/doctor/check_table.h"

namespace martlet::doctor {

using Results = std::vector<Result>;

struct TextStyle {
  bool colour = false;
  bool all = false;  // also what is good or skipped, and every command of a long remedy
};

/// `flags` are those that `martlet tune` needs to see the same server, each after a blank.
std::string FindingsText(const Results& results, const host::Setup& setup, const std::string& flags,
                         TextStyle style);
std::string FindingsJson(const Results& results, const host::Setup& setup, const std::string& flags,
                         host::Tree& tree);
/// One line that names the checks with a finding: "bad: cpu.clock; warn: net.idle".
std::string VerdictText(const Results& results);
/// 1 if anything is bad; else 2 if there is a warning or something is unknown; else 0.
int ExitStatus(const Results& results);
/// The table in docs/tuning.md.
std::string ChecksMarkdown(const Checks& checks);

}  // namespace martlet::doctor
