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
      totals_.process_cpu_ns += GatherPolicy::kWindowNs * 2 * own_percent_ / 100;
      totals_.bytes += transfer_bytes_ * 100;
      totals_.transfers += 100;
      policy_.Judge(totals_);
    }
    return policy_.gather_ns();
  }

  uint64_t own_percent_ = 70;
  uint64_t transfer_bytes_ = 2000;
  GatherPolicy policy_{2};
  GatherPolicy::Totals totals_;
};

TEST_F(GatherPolicyTest, DoesNotGatherWithoutLastingOverload) {
  EXPECT_EQ(After(100, 45), 0);
  EXPECT_EQ(After(1, 90), 0);
  EXPECT_EQ(After(1, 10), 0);
  EXPECT_EQ(After(1, 90), 0);
}

TEST_F(GatherPolicyTest, FewMessagesAreNotDelayedOnABusyHost) { EXPECT_EQ(After(100, 90, 50), 0); }

TEST_F(GatherPolicyTest, WaitingForOtherProgramsIsNoOverload) {
  own_percent_ = 25;
  EXPECT_EQ(After(100, 90), 0);
}

TEST_F(GatherPolicyTest, StreamsOfLargeTransfersAreNotDelayed) {
  transfer_bytes_ = 100'000;
  EXPECT_EQ(After(100, 90), 0);
}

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
  EXPECT_EQ(TuningOf(Profile::kBalanced, 8, {.cpus = 2}).gather_cpus, 2);
  EXPECT_EQ(TuningOf(Profile::kThroughput, 2, {.cpus = 8, .quota = 1.5}).gather_cpus, 1.5);
  EXPECT_EQ(TuningOf(Profile::kBalanced, 2, {.cpus = 2}).gather_cpus, 0);
  EXPECT_EQ(TuningOf(Profile::kLatency, 8, {.cpus = 2}).gather_cpus, 0);
}

}  // namespace
}  // namespace martlet::shard
