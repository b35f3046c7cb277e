// The affinity of a thread, on machines of any size.
#pragma once

#include <array>
#include <cerrno>
#include <cstddef>
#include <sched.h>
#include <vector>

#include "base/cpu_list.h"

namespace martlet::base {

/// A set of CPUs for the kernel, which refuses to fill one that is smaller than its own. A
/// cpu_set_t has only 1,024 bits. A value.
class CpuMask {
 public:
  CpuMask() = default;
  explicit CpuMask(const std::vector<int>& cpus) {
    for (const int cpu : cpus) CPU_SET_S(static_cast<size_t>(cpu), sizeof sets_, sets_.data());
  }
  /// 0 is the calling thread. Empty if the kernel does not tell.
  static CpuMask OfThread(pid_t thread) {
    CpuMask mask;
    ::sched_getaffinity(thread, sizeof mask.sets_, mask.sets_.data());
    return mask;
  }

  /// Binds the calling thread. Returns 0 or errno. Safe between fork and exec.
  int Apply() const { return ::sched_setaffinity(0, sizeof sets_, sets_.data()) == 0 ? 0 : errno; }
  std::vector<int> Cpus() const {
    std::vector<int> cpus;
    for (int cpu = 0; cpu <= kCpuNumberMax; ++cpu) {
      if (CPU_ISSET_S(static_cast<size_t>(cpu), sizeof sets_, sets_.data())) cpus.push_back(cpu);
    }
    return cpus;
  }

 private:
  std::array<cpu_set_t, (kCpuNumberMax + 1) / CPU_SETSIZE> sets_{};
};

}  // namespace martlet::base
