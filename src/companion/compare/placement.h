// Selects separate CPUs for the server and the load.
#pragma once

#include <string>
#include <vector>

namespace martlet::compare {

/// The CPUs that this process may use. `core_of` has the physical core of each.
struct CpuSet {
  std::vector<int> cpus;     // ascending
  std::vector<int> core_of;  // same length; CPUs with equal numbers share a core
};

/// Returns base::AllowedCpus() of this process with their cores from /sys. If those are unknown,
/// every CPU counts as a core. Never empty.
CpuSet ReadCpus();

/// The assignment of CPUs. If both lists are empty, nothing is pinned.
struct Placement {
  std::vector<int> server_cpus;
  std::vector<int> load_cpus;
  std::vector<std::string> warnings;  // "server and load share a physical core"

  bool pinned() const { return !server_cpus.empty(); }
};

/// Assigns the last `server_cores` cores to the server and the others to the load, because
/// interrupts and other programs prefer the first ones. Uses one CPU per core for the server. The
/// other hyper-threads of its cores stay idle if the load has other CPUs. With a single CPU, or
/// without a core for the load, nothing is pinned and there is a warning.
Placement Place(const CpuSet& cpus, unsigned server_cores = 1);

/// Restricts the calling thread, and all threads that it starts in the meantime, to some CPUs,
/// until it is destroyed.
///
/// Thread:     created and destroyed on the same. Does nothing if the list is empty or the kernel
///             refuses.
class ScopedAffinity {
 public:
  explicit ScopedAffinity(const std::vector<int>& cpus);
  ~ScopedAffinity();
  ScopedAffinity(const ScopedAffinity&) = delete;
  ScopedAffinity& operator=(const ScopedAffinity&) = delete;

 private:
  std::vector<int> before_;  // empty: nothing to restore
};

}  // namespace martlet::compare
