// One seed from its start to its last check.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "world.h"

namespace martlet::simulator {

struct RunOptions {
  uint64_t seed = 1;
  // The seed picks what is left empty.
  std::optional<Faults> faults;
  std::string_view workload;
  bool uses_jwts = false;
  bool is_supercluster = false;
  bool is_small = false;
  bool has_sync_interval = false;
  bool ignores_syncs = false;
};

/// It returns only if all checks pass. A process can do it once.
void RunSeed(const RunOptions& options);

}  // namespace martlet::simulator
