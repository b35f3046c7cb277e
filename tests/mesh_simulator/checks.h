// Checks the state of a simulated cluster.
#pragma once

#include <string>

#include "faults.h"

namespace martlet::sim {

/// Returns the first fault, or an empty text if the cluster is correct: every server has exactly
/// the intended connections to every other one, both ends agree on their purpose, all use the same
/// cluster name, all know the interest of the others, and clients have the addresses of all
/// servers.
std::string WhatIsWrong(const Nodes& nodes, const Network& network);

}  // namespace martlet::sim
