#include "companion/compare/placement.h"

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <span>
#include <utility>

#include <absl/strings/numbers.h>

#include "base/cpus.h"

namespace martlet::compare {
namespace {

/// The first of the CPUs that share `cpu`'s core; itself where that is not known.
int FirstSibling(int cpu) {
  std::ifstream file("/sys/devices/system/cpu/cpu" + std::to_string(cpu) +
                     "/topology/thread_siblings_list");
  int first = cpu;
  if (!(file >> first)) return cpu;
  return first;
}

/// 0 where that is not known.
int NodeOfCpu(int cpu) {
  std::error_code error;
  for (std::filesystem::directory_iterator
           entry("/sys/devices/system/cpu/cpu" + std::to_string(cpu), error),
       end;
       !error && entry != end; entry.increment(error)) {
    const std::string name = entry->path().filename();
    int node = 0;
    if (name.starts_with("node") && absl::SimpleAtoi(name.substr(4), &node)) return node;
  }
  return 0;
}

/// CPUs by core. The cores of a node follow each other, so that the last ones span few nodes.
std::vector<std::vector<int>> ByCore(const CpuSet& set) {
  std::map<std::pair<int, int>, std::vector<int>> by_node_and_core;
  for (size_t i = 0; i < set.cpus.size(); ++i) {
    const int node = set.node_of.empty() ? 0 : set.node_of[i];
    by_node_and_core[{node, set.core_of[i]}].push_back(set.cpus[i]);
  }
  std::vector<std::vector<int>> cores;
  cores.reserve(by_node_and_core.size());
  for (auto& [key, cpus] : by_node_and_core) cores.push_back(std::move(cpus));
  return cores;
}

/// Returns CPU `first` of each of the cores, then their next CPUs, and so on.
std::vector<int> ByThread(std::span<const std::vector<int>> cores, size_t first) {
  std::vector<int> cpus;
  for (size_t thread = first;; ++thread) {
    const size_t before = cpus.size();
    for (const std::vector<int>& core : cores) {
      if (thread < core.size()) cpus.push_back(core[thread]);
    }
    if (cpus.size() == before) return cpus;
  }
}

Placement Unpinned(std::string why) {
  Placement placement;
  placement.warnings.push_back(std::move(why));
  return placement;
}

/// All CPUs are hyper-threads of one core: better than nothing, but each slows the other.
Placement OneCore(const CpuSet& set) {
  Placement placement;
  placement.server_cpus = {set.cpus.back()};
  placement.load_cpus.assign(set.cpus.begin(), set.cpus.end() - 1);
  placement.warnings.emplace_back(
      "server and load share a physical core: figures are lower than on two, ratios less certain");
  return placement;
}

}  // namespace

CpuSet ReadCpus() {
  CpuSet set;
  set.cpus = base::AllowedCpus();
  for (const int cpu : set.cpus) {
    set.core_of.push_back(FirstSibling(cpu));
    set.node_of.push_back(NodeOfCpu(cpu));
  }
  return set;
}

Placement Place(const CpuSet& cpus, unsigned server_cores) {
  if (cpus.cpus.size() < 2) return Unpinned("one CPU for server and load: nothing is pinned");
  const std::vector<std::vector<int>> cores = ByCore(cpus);
  const size_t wanted = std::max(1U, server_cores);
  if (cores.size() == 1 && wanted == 1) return OneCore(cpus);
  if (cores.size() <= wanted) {
    return Unpinned("too few cores to give the server " + std::to_string(wanted) +
                    " of its own: nothing is pinned");
  }
  CorePlacement placement = PlaceOnCores(cpus, static_cast<unsigned>(wanted));
  std::sort(placement.load_cpus.begin(), placement.load_cpus.end());
  return {.server_cpus = std::move(placement.server_cpus),
          .load_cpus = std::move(placement.load_cpus),
          .warnings = {}};
}

size_t CountCores(const CpuSet& cpus) { return ByCore(cpus).size(); }

CorePlacement PlaceOnCores(const CpuSet& cpus, unsigned server_cores) {
  const std::vector<std::vector<int>> cores = ByCore(cpus);
  const size_t load_cores = cores.size() - server_cores;
  CorePlacement placement;
  for (size_t i = load_cores; i < cores.size(); ++i) placement.server_cpus.push_back(cores[i][0]);
  std::sort(placement.server_cpus.begin(), placement.server_cpus.end());
  placement.shares_cores = load_cores == 0;
  placement.load_cpus =
      placement.shares_cores ? ByThread(cores, 1) : ByThread(std::span(cores).first(load_cores), 0);
  if (placement.load_cpus.empty()) placement.load_cpus = placement.server_cpus;
  return placement;
}

ScopedAffinity::ScopedAffinity(const std::vector<int>& cpus) {
  if (cpus.empty()) return;
  std::vector<int> before = base::AllowedCpus();
  if (base::PinThisThread(cpus) == 0) before_ = std::move(before);
}

ScopedAffinity::~ScopedAffinity() {
  if (!before_.empty()) base::PinThisThread(before_);
}

}  // namespace martlet::compare
