// The facts about the host on which the plan depends.
#pragma once

#include <map>
#include <string>
#include <vector>

#include <martlet/options.h>

namespace martlet::tuning {

struct Card {
  std::string name;
  size_t queues = 0;  // for receiving
  bool rps = false;   // the kernel spreads its packets over CPUs
  bool rfs = false;   // its packets follow the thread that reads them
  int node = -1;      // -1: unknown
};

struct Machine {
  std::vector<int> cpus;                  // the affinity mask at start; never empty
  double cpu_quota = 0;                   // of the control group, in CPUs; 0: none
  std::map<int, std::vector<int>> nodes;  // the CPUs of each NUMA node that has some
  std::vector<Card> cards;                // through which connections can come, by name
  bool loopback_only = false;             // no other host can connect
  bool transparent_huge_pages = false;

  /// -1 if it is unknown.
  int NodeOf(int cpu) const;
};

/// Fills in only `cpus` and `cpu_quota` if no tuning option is set. What cannot be read below `sys`
/// keeps its default.
Machine ReadMachine(const Options& options, const std::string& sys = "/sys");

}  // namespace martlet::tuning
