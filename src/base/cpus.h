// The processors that this process may use.
#pragma once

#include <cstdint>
#include <vector>

namespace martlet::base {

/// The CPUs in the affinity mask, by number; never empty.
std::vector<int> AllowedCpus();

/// The CPUs to which a thread can be bound: those that are online and in the cpuset. Isolated CPUs
/// are among them, although the mask at start lacks them. Empty if the kernel does not tell.
std::vector<int> UsableCpus();

/// Binds the calling thread to one CPU, or to several between which the kernel may move it.
/// Returns 0 or errno; a refusal only costs speed.
int PinThisThread(int cpu);
int PinThisThread(const std::vector<int>& cpus);

/// Names the calling thread for top and perf; 15 characters at most.
void NameThisThread(const char* name);

/// Lets other threads go first, without starving the calling one.
void LowerThreadPriority();

/// How often the kernel has taken the CPU from the calling thread for another one.
uint64_t InvoluntarySwitches();

/// Raises the soft limit of open files to the hard limit.
void RaiseFileLimit();

}  // namespace martlet::base
