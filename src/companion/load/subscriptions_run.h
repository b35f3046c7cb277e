// Benchmark of many subscriptions on one connection: speed, memory, and the cost of publishing.
#pragma once

#include "companion/client/connection.h"
#include "companion/load/run.h"

namespace martlet::load {

absl::StatusOr<Result> RunSubscriptions(const Plan& plan, const client::Peer& peer,
                                        const OnInterval& on_interval);

}  // namespace martlet::load
