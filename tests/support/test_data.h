// Where the files lie that unit tests read.
#pragma once

#include <string>

namespace martlet {

/// The absolute form of a path below tests/unit.
std::string TestDataPath(const std::string& path);

}  // namespace martlet
