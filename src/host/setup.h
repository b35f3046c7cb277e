// The server for which a host is examined.
#pragma once

#include <cstdint>
#include <string>

#include <martlet/options.h>

#include "host/kernel_text.h"
#include "host/tree.h"

namespace martlet::host {

/// What a server asks of its host.
///
/// Invariants: `shard_cpus` and `affinity` are not empty; cards have plain names.
struct Setup {
  Profile profile = Profile::kBalanced;
  Cpus shard_cpus;      // by shard; a CPU repeats if there are more shards than CPUs
  Cpus control_cpus;    // none of the shards'; empty if no CPU is left
  Cpus affinity;        // of the process
  bool placed = false;  // the configuration names the shards' CPUs
  bool busy_poll = false;
  bool lock_memory = false;
  bool reserved_huge_pages = false;
  int realtime_priority = 0;
  int64_t max_connections = 0;
  int pid = 0;  // 0: it does not run, and this process stands in for it
  Texts cards;  // through which its clients come

  int64_t shards() const { return std::ssize(shard_cpus); }
  /// The shards' CPUs, sorted, each once.
  Cpus UsedCpus() const;
  /// The path of a file of the process in /proc.
  std::string ProcessFile(const char* name) const;
};

/// Leaves `pid` and `cards` to the caller. REQUIRES: `affinity` is not empty.
Setup SetupOf(const Options& options, const Cpus& affinity, Tree& tree);

bool IsVirtualMachine(Tree& tree);
bool IsContainer(Tree& tree);

}  // namespace martlet::host
