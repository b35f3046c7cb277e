// Measures the cost of one more server in a cluster.
#pragma once

#include <cstdint>
#include <string>

namespace martlet::sim {

/// Everything that a new server causes, in all servers together.
struct JoinCost {
  std::string failure;       // empty: the cluster became complete
  int servers = 0;           // before the new one
  uint64_t start_ms = 0;     // from the start of all servers until the cluster was complete
  uint64_t join_ms = 0;      // from the start of the new server until it was complete again
  uint64_t connections = 0;  // of the new server at that time
  uint64_t dials = 0;
  uint64_t messages = 0;  // lines on routes, without interest
  uint64_t gossip = 0;    // those about other servers
  uint64_t bytes = 0;     // of those messages
  uint64_t interest = 0;  // lines of interest
};

/// Starts `servers` servers with the default configuration, all with a route to one of them, and
/// with `subjects` subscribed subjects each, and then one more. There are no faults, and the
/// network has a delay of up to 3 ms.
JoinCost MeasureJoin(int servers, int subjects);

}  // namespace martlet::sim
