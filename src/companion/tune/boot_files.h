// The files that make changes outlast a reboot.
#pragma once

#include <string>
#include <vector>

#include "companion/doctor/setup_file.h"
#include "host/exam.h"

namespace martlet::tune {

inline constexpr char kPlanPath[] = "/etc/martlet/tune.json";

/// The active profile of tuned; empty if tuned does not run.
std::string TunedProfile(host::Tree& tree);
/// Whether tuned, where it runs, would overwrite this setting.
bool TunedOwns(const std::string& path);

/// The files with their new texts, which keep what earlier runs put there. `changes` are the
/// settings to be kept, oldest first; `program` is the path of the martlet command.
std::vector<host::Change> BootFiles(doctor::SetupFile plan,
                                    const std::vector<host::Change>& changes,
                                    const std::string& program, host::Tree& tree);

}  // namespace martlet::tune
