#include "base/memory_limit.h"

#include <gtest/gtest.h>

#include "control_group_tree.h"

namespace martlet::base {
namespace {

class MemoryLimitTest : public ControlGroupTree {
 protected:
  uint64_t Limit() const { return MemoryLimit(files()); }
  const uint64_t without_groups_ = Limit();
};

TEST_F(MemoryLimitTest, IsThatOfTheMachineWithoutGroups) {
  EXPECT_GT(without_groups_, uint64_t{64} << 20);
  Write("membership", "0::/box\n");
  Write("mount/box/memory.max", "max\n");
  EXPECT_EQ(Limit(), without_groups_);
}

TEST_F(MemoryLimitTest, Version2TakesTheLeastOnTheWayUp) {
  Write("membership", "0::/pod/box\n");
  Write("mount/pod/memory.max", "33554432\n");
  EXPECT_EQ(Limit(), 33554432u);
  Write("mount/pod/box/memory.max", "16777216\n");
  EXPECT_EQ(Limit(), 16777216u);
  Write("mount/memory.max", "8388608\n");
  EXPECT_EQ(Limit(), 8388608u);
}

TEST_F(MemoryLimitTest, TheLimitAtWhichTheKernelThrottlesCountsToo) {
  Write("membership", "0::/pod/box\n");
  Write("mount/pod/box/memory.max", "33554432\n");
  Write("mount/pod/box/memory.high", "max\n");
  EXPECT_EQ(Limit(), 33554432u);
  Write("mount/pod/memory.high", "16777216\n");
  EXPECT_EQ(Limit(), 16777216u);
}

TEST_F(MemoryLimitTest, Version1SaysNoLimitWithAHugeNumber) {
  Write("membership", "9:memory:/a\n4:cpu,cpuacct:/a\n");
  Write("mount/memory/a/memory.limit_in_bytes", "9223372036854771712\n");
  EXPECT_EQ(Limit(), without_groups_);
  Write("mount/memory/a/memory.limit_in_bytes", "1048576\n");
  EXPECT_EQ(Limit(), 1048576u);
}

}  // namespace
}  // namespace martlet::base
