#include "base/fiber.h"

#include <cstdint>
#include <fstream>
#include <unistd.h>

#include <gtest/gtest.h>

namespace martlet::base {
namespace {

int64_t MappedBytes() {
  int64_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  return pages * ::sysconf(_SC_PAGESIZE);
}

// The address sanitizer maps a second, much larger stack for each.
TEST(Fiber, ReturnsItsAddressSpace) {
  constexpr int kFibers = 400;
  const auto run_one = [] {
    Fibers fibers([] {});
    int64_t mapped = 0;
    fibers.Start(nullptr, [&] {
      Fiber::Yield();
      mapped = MappedBytes();
    });
    fibers.RunReady([] { return true; });
    return mapped;
  };
  const int64_t first = run_one();
  ASSERT_GT(first, 0);
  for (int i = 0; i < kFibers; ++i) run_one();
  EXPECT_LT(run_one() - first, int64_t{kFibers} * (256 << 10));
}

}  // namespace
}  // namespace martlet::base
