#include "base/cpu_wait.h"

#include <atomic>
#include <cstdint>
#include <ctime>
#include <thread>

#include <gtest/gtest.h>

#include "base/cpus.h"

namespace martlet::base {
namespace {

// Uses so much processor time, however long the machine pauses meanwhile.
void Work(int64_t ms) {
  const auto used_ms = [] {
    timespec used = {};
    ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return used.tv_sec * 1000 + used.tv_nsec / 1'000'000;
  };
  const int64_t until_ms = used_ms() + ms;
  while (used_ms() < until_ms) {
  }
}

TEST(CpuWait, TwoThatShareACpuWaitForEachOther) {
  const int cpu = AllowedCpus().front();
  uint64_t waited_ns = 0;
  bool tells = false;
  std::atomic<bool> competes = false;
  std::thread other([&] {
    PinThisThread(cpu);
    competes = true;
    while (competes) Work(1);
  });
  std::thread one([&] {
    PinThisThread(cpu);
    while (!competes) std::this_thread::yield();
    const CpuWait wait;
    const auto before = wait.Nanoseconds();
    // In pieces: a virtual machine may charge a pause to the thread that was running.
    for (int i = 0; i < 60; ++i) Work(1);
    const auto after = wait.Nanoseconds();
    if (!before || !after) return;
    tells = true;
    waited_ns = *after - *before;
  });
  one.join();
  competes = false;
  other.join();
  if (!tells) GTEST_SKIP() << "this kernel does not tell (CONFIG_SCHED_INFO)";
  EXPECT_GT(waited_ns, 10'000'000u);
}

}  // namespace
}  // namespace martlet::base
