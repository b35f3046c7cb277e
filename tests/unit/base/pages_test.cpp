#include "base/pages.h"

#include <linux/mempolicy.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <gtest/gtest.h>

namespace martlet::base {
namespace {

TEST(Pages, HugeOnesAreWholeAndAlignedWithOrWithoutAPool) {
  for (const HugePages huge : {HugePages::kTry, HugePages::kReserved}) {
    const Pages pages(kHugePageBytes + 1, huge);
    ASSERT_NE(pages.data(), nullptr);
    EXPECT_EQ(reinterpret_cast<uintptr_t>(pages.data()) % kHugePageBytes, 0U);
    EXPECT_EQ(pages.data()[2 * kHugePageBytes - 1], 0);
    EXPECT_EQ(pages.pool().wanted, huge == HugePages::kReserved ? 2U : 0U);
  }
}

TEST(Pages, TheKernelTakesBothNumaPolicies) {
  int policy = -1;
  const auto read = [&policy](char* address, unsigned long flags) {
    return ::syscall(SYS_get_mempolicy, &policy, nullptr, 0UL, address, flags) == 0;
  };
  if (!read(nullptr, 0)) GTEST_SKIP() << "no NUMA policies here";
  EXPECT_EQ(PreferLocalMemory(), 0);
  Pages pages(kHugePageBytes, HugePages::kOff);
  pages.SpreadOverNodes();
  ASSERT_TRUE(read(pages.data(), MPOL_F_ADDR));
  EXPECT_EQ(policy, MPOL_INTERLEAVE);
}

}  // namespace
}  // namespace martlet::base
