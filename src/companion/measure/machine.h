// Describes the machine on which a figure was measured.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace martlet::measure {

/// Facts about a machine that affect measurements. Unknown texts are empty.
struct Machine {
  std::string kernel;  // "Linux 6.1.0-18-amd64"
  std::string cpu;     // "AMD EPYC 7B13"
  unsigned cpus = 0;   // available to this process
  unsigned cpus_online = 0;
  std::string governor;        // of CPU 0
  std::string virtualization;  // "kvm", "docker", ... or empty if none was detected
  uint64_t memory_bytes = 0;
  std::vector<std::string> mitigations;  // "spectre_v2: Mitigation: Retpolines", only active ones
  std::string distribution;              // PRETTY_NAME of os-release
  std::string verdict;  // of `martlet doctor`; ReadMachine() leaves it to the caller

  /// Returns name and value of each known fact, for a table.
  std::vector<std::pair<std::string, std::string>> Rows() const;
};

/// Reads the files below `root`, which tests replace. Kernel version and number of CPUs come from
/// system calls.
Machine ReadMachine(const std::string& root = "");

}  // namespace martlet::measure
