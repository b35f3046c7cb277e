// Selects separate CPUs for the server and the load.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace martlet::compare {

/// The CPUs that this process may use. `core_of` has the physical core of each.
struct CpuSet {
  std::vector<int> cpus;          // ascending
  std::vector<int> core_of;       // same length; CPUs with equal numbers share a core
  std::vector<int> node_of = {};  // same length, or empty; the NUMA node
};

/// Returns base::AllowedCpus() of this process with their cores and nodes from /sys. If those are
/// unknown, every CPU counts as a core. Never empty.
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

/// The number of physical cores.
size_t CountCores(const CpuSet& cpus);

struct CorePlacement {
  std::vector<int> server_cpus;  // one for each core, ascending
  std::vector<int> load_cpus;    // in the order of use: second hyper-threads come last
  bool shares_cores = false;     // no core is left for the load
};

/// Like Place(), but it always pins. If the server has all cores, the load gets their other
/// hyper-threads, or else the same CPUs. REQUIRES: `server_cores` is 1 to CountCores().
CorePlacement PlaceOnCores(const CpuSet& cpus, unsigned server_cores);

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
