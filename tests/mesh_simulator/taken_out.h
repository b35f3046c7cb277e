// Checks that a server removed from its cluster stays out.
#pragma once

#include "faults.h"
#include "node.h"

namespace martlet::sim {

/// Removes the routes of a server that no other server has in its configuration: by a reload, by a
/// restart after a failure, or by a reload while it is disconnected. Fails the run if the server
/// gets a route again, or if the others lack one of theirs. Afterwards the server is removed from
/// `nodes`.
void CheckTakenOut(const Surroundings& world, Nodes& nodes);

}  // namespace martlet::sim
