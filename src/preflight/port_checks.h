// Whether a server could listen on its TCP addresses.
#pragma once

#include <string>
#include <vector>

#include <martlet/options.h>

namespace martlet::preflight {

/// One line for each address that it could not get. The ports of `running` count as free; it may be
/// null. Nothing listens, so no connection is taken from anybody.
std::vector<std::string> CheckPorts(const Options& options, const Options* running);

}  // namespace martlet::preflight
