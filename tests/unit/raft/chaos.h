// Random faults and changes of members, followed by a recovery.
#pragma once

#include <cstdint>
#include <string>

#include "raft/tuning.h"

namespace martlet::raft {

struct ChaosResult {
  std::string violation;
  uint32_t trace = 0;
  uint64_t commits = 0;
  uint64_t reads = 0;
  uint64_t crashes = 0;
  uint64_t changes = 0;
  uint64_t wipes = 0;
};

/// Two groups on five servers, for 60 simulated seconds. The seed also chooses the kinds of faults.
ChaosResult RunChaos(uint64_t seed, Rule broken = Rule::kNone);

}  // namespace martlet::raft
