// The cluster for a seed: number of servers, their configuration, and the kinds of faults.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/random.h"
#include "cluster/events.h"

namespace martlet::sim {

struct Scenario {
  /// The final settings. Each start creates a new server id.
  std::vector<cluster::Settings> servers;
  /// The settings at the start, if they differ.
  std::vector<cluster::Settings> at_start;
  uint64_t faults_ms = 0;  // duration of the faults
  int faults = 0;
  uint64_t delay_max_ms = 3;
  uint64_t ping_ms = 3000;
  /// Connections break only at one end, the one that dials again, and PINGs would detect the other
  /// end much too late.
  bool one_sided = false;
};

/// Creates a scenario in which the routes connect all servers, whatever their other settings.
Scenario MakeScenario(base::Random& random, int servers);

/// Returns a random kind of compression.
cluster::CompressionMode AnyCompression(base::Random& random);

}  // namespace martlet::sim
