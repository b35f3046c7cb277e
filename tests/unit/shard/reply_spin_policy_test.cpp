#include "shard/policy/reply_spin_policy.h"

#include <gtest/gtest.h>

namespace martlet::shard {
namespace {

class ReplySpinPolicyTest : public testing::Test {
 protected:
  /// The share of ten seconds in which the shard spins, if round trips take so long.
  double ShareOfSpinning(uint64_t resting_us, uint64_t spinning_us, bool gets_replies = true) {
    constexpr uint64_t kTimeNs = 10'000'000'000;
    uint64_t spun_ns = 0;
    for (const uint64_t end_ns = now_ns_ + kTimeNs; now_ns_ < end_ns;) {
      const bool spins = policy_.Budget(now_ns_) != 0;
      const uint64_t round_trip_ns = (spins ? spinning_us : resting_us) * 1000;
      now_ns_ += round_trip_ns;
      if (spins) spun_ns += round_trip_ns;
      policy_.OnWork(now_ns_, 50'000, gets_replies);
    }
    return static_cast<double>(spun_ns) / kTimeNs;
  }

  ReplySpinPolicy policy_;
  uint64_t now_ns_ = 1'000'000'000;
};

TEST_F(ReplySpinPolicyTest, SpinsWhileThatMakesRoundTripsFaster) {
  EXPECT_GT(ShareOfSpinning(90, 65), 0.98);
  EXPECT_LT(ShareOfSpinning(90, 120), 0.02);
  EXPECT_GT(ShareOfSpinning(90, 65), 0.45);
}

TEST_F(ReplySpinPolicyTest, ARateOfTheClientsOwnGetsOnlyRareTrials) {
  EXPECT_LT(ShareOfSpinning(100, 100), 0.02);
}

TEST_F(ReplySpinPolicyTest, NoTrialForSparseRequestsOrWithoutReplies) {
  EXPECT_EQ(ShareOfSpinning(1000, 500), 0);
  EXPECT_EQ(ShareOfSpinning(90, 65, false), 0);
}

TEST_F(ReplySpinPolicyTest, DoesNotSpinAfterASilence) {
  ShareOfSpinning(90, 65);
  ASSERT_NE(policy_.Budget(now_ns_), 0);
  EXPECT_EQ(policy_.Budget(now_ns_ + 1'000'000'000), 0);
}

}  // namespace
}  // namespace martlet::shard
