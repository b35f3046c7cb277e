// Benchmarks of JetStream: publish to a stream, consume it, and key/value buckets.
#pragma once

#include "companion/client/connection.h"
#include "companion/load/run.h"

namespace martlet::load {

/// The payload of all messages in flight. Beyond it servers refuse messages and close connections.
inline constexpr uint64_t kStreamBytesAwayMax = uint64_t{64} << 20;

/// Makes the plan's stream, runs, and removes the stream, whatever happened.
///
/// Every message is checked twice: when its acknowledgment comes, and when it is read. So a run
/// that publishes reads the stream afterwards, and one that reads fills it before; neither is
/// measured.
absl::StatusOr<Result> RunStream(const Plan& plan, const client::Peer& peer,
                                 const OnInterval& on_interval, const WhetherToStop& stop);

}  // namespace martlet::load
