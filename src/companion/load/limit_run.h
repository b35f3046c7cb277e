// Measures the maximum speed of this client, with a sink that discards everything and a source that
// only sends.
#pragma once

#include "companion/load/run.h"

namespace martlet::load {

/// Publishes and then receives over loopback, each for the plan's duration. Another thread acts as
/// the peer. Its CPU time does not count for the client.
absl::StatusOr<Result> RunLimit(const Plan& plan, const OnInterval& on_interval);

}  // namespace martlet::load
