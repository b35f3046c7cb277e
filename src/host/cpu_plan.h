// Divides the CPUs of a server between its shards and its other threads. Pure.
#pragma once

#include <cstddef>
#include <string>

#include <martlet/options.h>

#include "host/kernel_text.h"

namespace martlet::host {

/// Shards and stream shards together.
inline constexpr unsigned kAllShardsMax = 64;

/// Here a shard is one that serves connections. Stream shards never spin, and are not pinned to a
/// single CPU, which their disk threads would inherit.
///
/// Invariants: `shard_cpus` and `movable_cpus` are not empty.
struct CpuPlan {
  Cpus shard_cpus;       // by shard; a CPU repeats if there are more shards than CPUs
  Cpus movable_cpus;     // to which a shard can move while other programs want its own
  bool stays = false;    // it never moves
  Cpus other_cpus;       // of stream shards and all other threads; empty: the whole mask
  size_t available = 0;  // the number of CPUs for shards
  size_t total = 0;      // the number of CPUs for all threads
  std::string crowding;  // why stream shards keep the shards from spinning; empty: they do not
};

/// Returns `jetstream.shards` for a configuration that does not set it. `mask` has the CPUs of the
/// process, and `quota` is the CPU time that its control group grants, in CPUs; 0: no limit.
unsigned DefaultStreamShards(const Options& options, const Cpus& mask, double quota);

/// Follows `shards` and the CPU lists where they are set; docs/tuning.md has the defaults. Given
/// the number of shards that it chose, it returns the same plan, as an upgrade in place requires.
/// REQUIRES: `mask` is not empty.
CpuPlan PlanCpus(const Options& options, const Cpus& mask, double quota);

}  // namespace martlet::host
