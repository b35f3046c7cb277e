// Memory and CPU usage of this process, for the monitor.
#pragma once

#include <cstdint>

namespace martlet::base {

/// Resident memory of this process in bytes; 0 if /proc does not provide it.
uint64_t ResidentBytes();

/// Bytes; 0 if they are unknown.
struct MemorySizes {
  uint64_t mapped = 0;
  uint64_t resident = 0;
  uint64_t data = 0;    // private and writable
  uint64_t shared = 0;  // the resident pages of files
};
MemorySizes MeasureMemory();

/// Recent CPU usage of the process, in percent of one CPU.
///
/// `now_ns` is the monotonic clock, `cpu_ns` the CPU time that the process has used so far.
///
/// Thread: any one at a time. Pure. Source: the reference server's ProcUsage, which measures every
///         second. This class measures only on request, so that no thread has to wake up for it.
class CpuShare {
 public:
  CpuShare(uint64_t now_ns, uint64_t cpu_ns) : measured_ns_(now_ns), measured_cpu_ns_(cpu_ns) {}

  /// The usage since the last measurement, with one decimal. If that is less than a second ago,
  /// returns its result again.
  double Percent(uint64_t now_ns, uint64_t cpu_ns);

 private:
  uint64_t measured_ns_;
  uint64_t measured_cpu_ns_;
  double percent_ = 0;
  bool measured_ = false;
};

}  // namespace martlet::base
