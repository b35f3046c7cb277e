// Simulates clusters that are joined by gateways.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "seeds.h"

namespace martlet::sim {

/// All servers start within a second, and know one address of the first cluster.
struct SuperclusterOptions {
  uint64_t seed = 1;
  int clusters = 3;
  int servers = 3;                // of each
  int subjects = 0;               // that each server subscribes to; no two are the same
  int faults = 8;                 // kills, partitions and upgrades in place, after it has formed
  uint64_t region_delay_ms = 50;  // one way
  std::function<void(const std::string&)> trace = {};
};

struct SuperclusterResult {
  std::string failure;  // empty: success
  // Until it has formed and is quiet, without faults.
  uint64_t formed_ms = 0;
  uint64_t routes = 0;        // connections
  uint64_t links = 0;         // the same between clusters
  uint64_t dials = 0;         // for those
  uint64_t most_inbound = 0;  // links of one server
  uint64_t gossip_on_links = 0;
  uint64_t gossip_on_routes = 0;
  uint64_t control_bytes = 0;  // of handshakes and gossip
  // What the acceptors announce: counted from the interest that each has, and not sent.
  uint64_t interest_lines = 0;
  uint64_t interest_bytes = 0;
  uint64_t healed_ms = 0;  // from the end of the faults
};

/// Checks that every server gets exactly one outbound link to every other cluster, and has it again
/// after the faults. The same options always give the same result.
SuperclusterResult RunSupercluster(const SuperclusterOptions& options);

/// Prints the figures of the first seed, a line for each failure, and one at the end. Returns the
/// number of failures.
uint64_t RunSuperclusters(const SeedRange& seeds, SuperclusterOptions options,
                          const std::function<void(const std::string&)>& print);

}  // namespace martlet::sim
