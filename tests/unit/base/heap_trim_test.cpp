// Built twice: with the system's allocator, and with mimalloc where there is one.
#include "base/heap_trim.h"

#include <atomic>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <string_view>
#include <sys/resource.h>
#include <thread>
#include <unistd.h>
#include <vector>

#include <gtest/gtest.h>

#include "base/fence.h"  // tells of the thread sanitizer
#include "base/guest.h"
#include "base/out_of_memory.h"

namespace martlet::base {
namespace {

size_t ResidentBytes() {
  size_t all = 0;
  size_t resident = 0;
  std::ifstream file("/proc/self/statm");
  EXPECT_TRUE(file >> all >> resident);
  return resident * static_cast<size_t>(sysconf(_SC_PAGESIZE));
}

struct SilentHost : HostProgram {
  void OnLog(const LogLine& /*line*/) override {}
  void OnFault(std::string_view /*reason*/) override {}
};

TEST(HeapTrim, WhatWasFreedGoesBackToTheSystemUnlessAGuestAsks) {
#if defined(__SANITIZE_ADDRESS__) || defined(MARTLET_THREAD_SANITIZER)
  GTEST_SKIP() << "a sanitizer's allocator keeps what it likes";
#endif
  constexpr size_t kBlocks = 64 << 10;
  constexpr size_t kBytes = size_t{kBlocks} << 10;
  std::vector<std::unique_ptr<char[]>> blocks;
  // One that stays for each 4 MiB, so that no part of the heap is empty as a whole.
  std::vector<std::unique_ptr<char[]>> stay;
  for (size_t i = 0; i < kBlocks; ++i) {
    blocks.push_back(std::make_unique<char[]>(1024));
    if (i % 4096 == 0) stay.push_back(std::make_unique<char[]>(1024));
  }
  const size_t full = ResidentBytes();
  blocks.clear();
  const size_t freed = ResidentBytes();
  AsGuest(TrimHeap, std::make_shared<SilentHost>())();
  EXPECT_GT(ResidentBytes() + kBytes / 4, freed);
  TrimHeap();
  EXPECT_LT(ResidentBytes() + kBytes * 3 / 4, full);
}

#if defined(__SANITIZE_ADDRESS__)  // glibc's allocator is unused, so each child finds it not set up
TEST(HeapTrimDeathTest, TwoThreadsMayBeTheFirstToTrim) {
  const auto trim_in_both = [] {
    std::atomic<int> ready = 0;
    const auto trim = [&ready] {
      ++ready;
      while (ready < 2) std::this_thread::yield();
      TrimHeap();
    };
    std::thread other(trim);
    trim();
    other.join();
    std::_Exit(0);
  };
  for (int round = 0; round < 500; ++round)
    ASSERT_EXIT(trim_in_both(), testing::ExitedWithCode(0), "");
}
#endif

// A server at its limit goes on: the trim's own blocks are no reason to end.
TEST(HeapTrimDeathTest, WorksWithoutMemoryToSpare) {
#if defined(__SANITIZE_ADDRESS__) || defined(MARTLET_THREAD_SANITIZER)
  GTEST_SKIP() << "a sanitizer's allocator takes all addresses there are";
#endif
  const auto trim = [] {
    EndWhenMemoryRunsOut();
    TrimHeap();  // once, for what it keeps
    const rlimit limit{.rlim_cur = 1 << 20, .rlim_max = 1 << 20};
    ::setrlimit(RLIMIT_AS, &limit);
    TrimHeap();
    std::_Exit(0);
  };
  EXPECT_EXIT(trim(), testing::ExitedWithCode(0), "");
}

}  // namespace
}  // namespace martlet::base
