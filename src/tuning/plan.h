// Decides how a server uses its host. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include <martlet/options.h>

#include "shard/client/steering.h"
#include "shard/policy/affinity.h"
#include "shard/policy/tuning.h"
#include "tuning/machine.h"

namespace martlet::tuning {

/// Why a wish is not met, and what the operator can do about it.
struct Refusal {
  std::string reason;
  std::string remedy;
};

struct Plan {
  unsigned shards = 0;             // that take connections
  std::vector<shard::Seat> seats;  // of these, and then empty ones of those that run streams
  std::vector<int> control_cpus;   // of all threads without connections; empty: as at start
  size_t cpus = 0;                 // the number that all threads together may use
  shard::Tuning profile;
  bool local_memory = false;  // shards prefer their own node, and the index uses all
  uint32_t busy_poll_usec = 0;
  std::optional<Refusal> busy_poll_refusal;

  /// The CPU of each shard that takes connections.
  std::vector<int> ShardCpus() const;
};

Plan MakePlan(const Options& options, const Machine& machine);

struct SteeringChoice {
  shard::SteerBy by = shard::SteerBy::kLoad;
  std::string why;  // it is by load; empty if the options say so
};
/// `polls`: whether the kernel has granted busy polling.
SteeringChoice ChooseSteering(const TuningOptions& wanted, const Machine& machine, unsigned shards,
                              bool polls);

}  // namespace martlet::tuning
