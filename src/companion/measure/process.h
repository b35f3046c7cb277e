// Reads the resources that a process has used, from /proc.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace martlet::measure {

/// Totals of one process since its start, for all its threads.
struct ProcessUse {
  /// The sum of both is exact to microseconds as long as no thread ends and the kernel has
  /// schedstat, and to a clock tick (10 ms) otherwise. Each of them is exact to a clock tick.
  double user_seconds = 0;
  double system_seconds = 0;
  uint64_t resident_bytes = 0;
  uint64_t peak_resident_bytes = 0;  // since the start of the process
  uint64_t voluntary_switches = 0;   // context switches of the threads that are alive now
  uint64_t involuntary_switches = 0;
  unsigned threads = 0;
  unsigned kernel_workers = 0;  // those that the kernel created for io_uring (iou-wrk-PID)
  unsigned shards = 0;          // those of a Martlet server that serve clients (shard-N)

  double cpu_seconds() const { return user_seconds + system_seconds; }
};

/// Returns nothing if the process does not exist, is a zombie, or cannot be read. `proc` is the
/// mount point of /proc; tests replace it, here and below.
std::optional<ProcessUse> ReadProcess(int pid, const std::string& proc = "/proc");

/// Returns the lowest id of the processes that listen on TCP `port` of this machine. Returns
/// nothing if there is none or if this process may not see it. In containers it finds only
/// processes in the same pid and network namespaces.
std::optional<int> FindListener(uint16_t port, const std::string& proc = "/proc");

/// Returns the CPU seconds during which the machine was not idle, for all CPUs together, from
/// /proc/stat. Time taken by a hypervisor counts as busy, and waiting for disks as idle. Returns 0
/// if it cannot be read.
double MachineBusySeconds(const std::string& proc = "/proc");

}  // namespace martlet::measure
