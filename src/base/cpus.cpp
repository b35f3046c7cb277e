#include "base/cpus.h"

#include <numeric>
#include <pthread.h>
#include <sched.h>
#include <sys/resource.h>

namespace martlet::base {

std::vector<int> AllowedCpus() {
  std::vector<int> cpus;
  cpu_set_t set;
  CPU_ZERO(&set);
  if (::sched_getaffinity(0, sizeof set, &set) == 0) {
    for (int cpu = 0; cpu < CPU_SETSIZE; ++cpu) {
      if (CPU_ISSET(static_cast<unsigned>(cpu), &set)) cpus.push_back(cpu);
    }
  }
  if (cpus.empty()) cpus.push_back(0);
  return cpus;
}

// The kernel reduces a mask to what is possible. Unlike trying each CPU, this does not send the
// thread to CPUs on which shards run.
std::vector<int> UsableCpus() {
  const std::vector<int> before = AllowedCpus();
  std::vector<int> all(CPU_SETSIZE);
  std::iota(all.begin(), all.end(), 0);
  if (PinThisThread(all) != 0) return {};
  std::vector<int> usable = AllowedCpus();
  PinThisThread(before);
  return usable;
}

int PinThisThread(int cpu) { return PinThisThread(std::vector<int>{cpu}); }

int PinThisThread(const std::vector<int>& cpus) {
  cpu_set_t set;
  CPU_ZERO(&set);
  for (const int cpu : cpus) CPU_SET(static_cast<unsigned>(cpu), &set);
  return ::pthread_setaffinity_np(::pthread_self(), sizeof set, &set);
}

void NameThisThread(const char* name) { ::pthread_setname_np(::pthread_self(), name); }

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
