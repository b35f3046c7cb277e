#include "base/cpus.h"

#include <numeric>
#include <pthread.h>
#include <sys/resource.h>

#include "base/cpu_mask.h"

namespace martlet::base {

std::vector<int> AllowedCpus() {
  std::vector<int> cpus = CpuMask::OfThread(0).Cpus();
  if (cpus.empty()) cpus.push_back(0);
  return cpus;
}

// The kernel reduces a mask to what is possible. Unlike trying each CPU, this does not send the
// thread to CPUs on which shards run.
std::vector<int> UsableCpus() {
  const std::vector<int> before = AllowedCpus();
  std::vector<int> all(kCpuNumberMax + 1);
  std::iota(all.begin(), all.end(), 0);
  if (PinThisThread(all) != 0) return {};
  std::vector<int> usable = AllowedCpus();
  PinThisThread(before);
  return usable;
}

int PinThisThread(int cpu) { return PinThisThread(std::vector<int>{cpu}); }

int PinThisThread(const std::vector<int>& cpus) { return CpuMask(cpus).Apply(); }

void NameThisThread(const char* name) { ::pthread_setname_np(::pthread_self(), name); }

void LowerThreadPriority() {
  constexpr int kNice = 10;
  // It may have inherited a real-time policy. This one also never preempts when it wakes.
  const sched_param none = {};
  (void)::pthread_setschedparam(::pthread_self(), SCHED_BATCH, &none);
  (void)::setpriority(PRIO_PROCESS, 0, kNice);  // Linux has one for each thread
}

uint64_t InvoluntarySwitches() {
  rusage usage{};
  ::getrusage(RUSAGE_THREAD, &usage);
  return static_cast<uint64_t>(usage.ru_nivcsw);
}

void RaiseFileLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  ::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace martlet::base
