// Benchmarks of connections: idle ones, fast connects, and reconnects of all clients at once.
#pragma once

#include "companion/client/connection.h"
#include "companion/load/run.h"

namespace martlet::load {

/// Connects once and returns the facts in the server's INFO.
absl::StatusOr<ServerSettings> AskServer(IoBackend backend, const client::Peer& peer);

///   kIdle     connects and subscribes, then measures the cost during the plan's duration
///   kConnect  connects, CONNECT, PING, SUB; measures the rate, and the time until the PONG
///   kHerd     the same with subscriptions; then all connections drop at once and reconnect
absl::StatusOr<Result> RunConnects(const Plan& plan, const client::Peer& peer,
                                   const OnInterval& on_interval);

}  // namespace martlet::load
