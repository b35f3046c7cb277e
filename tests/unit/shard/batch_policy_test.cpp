#include "shard/policy/batch_policy.h"

#include <cstdint>

#include <gtest/gtest.h>

namespace martlet::shard {
namespace {

class Batches : public testing::Test {
 protected:
  /// The share of long sleeps, where one of `usec` brings `messages(usec)`.
  template <class Messages>
  double LongShare(Messages messages) {
    constexpr int kSleeps = 100'000;
    int long_sleeps = 0;
    for (int i = 0; i < kSleeps; ++i) {
      const uint32_t usec = policy_.OnSleep(total_);
      long_sleeps += usec == BatchPolicy::kLongUsec ? 1 : 0;
      total_ += messages(usec);
    }
    return static_cast<double>(long_sleeps) / kSleeps;
  }
  static uint32_t Stream(uint32_t usec) { return usec / 5; }
  static uint32_t Requests(uint32_t) { return 40; }

 private:
  BatchPolicy policy_;
  uint64_t total_ = 0;
};

TEST_F(Batches, ASteadyStreamGetsTheLongTime) { EXPECT_GT(LongShare(Stream), 0.95); }

TEST_F(Batches, SparseMessagesNeverWaitLong) {
  EXPECT_EQ(LongShare([](uint32_t usec) { return usec / 25; }), 0);
}

TEST_F(Batches, ClientsThatWaitForAnswersSeeOnlyTrials) { EXPECT_LT(LongShare(Requests), 0.02); }

TEST_F(Batches, TheTimeFollowsAChangeOfTheLoad) {
  EXPECT_GT(LongShare(Stream), 0.95);
  EXPECT_LT(LongShare(Requests), 0.04);
  EXPECT_GT(LongShare(Stream), 0.95);
}

}  // namespace
}  // namespace martlet::shard
