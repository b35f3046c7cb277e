#include "shard/gather_policy.h"

#include <gtest/gtest.h>

#include "shard/tuning.h"

namespace martlet::shard {
namespace {

class GatherPolicyTest : public testing::Test {
 protected:
  int64_t After(int windows, uint64_t waited_percent, uint64_t messages = 1000) {
    for (int i = 0; i < windows; ++i) {
      totals_.now_ns += GatherPolicy::kWindowNs;
      totals_.waited_ns += GatherPolicy::kWindowNs * waited_percent / 100;
      totals_.messages += messages;
      policy_.Judge(totals_);
    }
    return policy_.gather_ns();
  }

  GatherPolicy policy_;
  GatherPolicy::Totals totals_;
};

TEST_F(GatherPolicyTest, DoesNotGatherWithoutLastingOverload) {
  EXPECT_EQ(After(100, 45), 0);
  EXPECT_EQ(After(1, 90), 0);
  EXPECT_EQ(After(1, 10), 0);
  EXPECT_EQ(After(1, 90), 0);
}

TEST_F(GatherPolicyTest, FewMessagesAreNotDelayedOnABusyHost) { EXPECT_EQ(After(100, 90, 50), 0); }

TEST_F(GatherPolicyTest, GrowsToItsBoundAndEndsWithTheOverload) {
  EXPECT_GT(After(2, 70), 0);
  EXPECT_EQ(After(100, 70), GatherPolicy::kMaxNs);
  EXPECT_EQ(After(10, 20), GatherPolicy::kMaxNs);
  EXPECT_EQ(After(8, 5), 0);
  EXPECT_EQ(After(1, 70), 0);
}

TEST_F(GatherPolicyTest, EndsAtOnceWhenTheMessagesDo) {
  EXPECT_EQ(After(100, 70), GatherPolicy::kMaxNs);
  EXPECT_EQ(After(1, 70, 10), 0);
}

TEST(GatherPolicy, IsOnlyForShardsThatShareCpus) {
  EXPECT_TRUE(TuningOf(Profile::kBalanced, 8, {.cpus = 2}).gathers_in_overload);
  EXPECT_FALSE(TuningOf(Profile::kBalanced, 2, {.cpus = 2}).gathers_in_overload);
  EXPECT_FALSE(TuningOf(Profile::kLatency, 8, {.cpus = 2}).gathers_in_overload);
}

}  // namespace
}  // namespace martlet::shard
