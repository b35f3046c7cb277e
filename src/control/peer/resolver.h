// Resolves host names.
#pragma once

#include "cluster/events.h"

namespace martlet::control {

/// Returns all addresses of a host in the resolver's order. A numeric address is its own result.
/// Blocks until the name servers answer. The errors are Go's: `lookup x: no such host`.
cluster::Resolved LookUp(const cluster::Resolve& question);

}  // namespace martlet::control
