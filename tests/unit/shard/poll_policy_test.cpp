#include "shard/policy/poll_policy.h"

#include <gtest/gtest.h>

namespace martlet::shard {
namespace {

TEST(PollPolicy, PollsWhileHalfOfTheInputComesThroughACard) {
  PollPolicy policy;
  policy.OnCardInput(50);
  policy.Judge(PollPolicy::kWindowNs, 100);
  EXPECT_TRUE(policy.polls());
  policy.OnCardInput(49);
  policy.Judge(2 * PollPolicy::kWindowNs, 200);
  EXPECT_FALSE(policy.polls());
}

TEST(PollPolicy, SilenceChangesNothing) {
  PollPolicy policy;
  policy.Judge(PollPolicy::kWindowNs, 0);
  EXPECT_FALSE(policy.polls());
  policy.OnCardInput(1);
  policy.Judge(2 * PollPolicy::kWindowNs, 1);
  policy.Judge(3 * PollPolicy::kWindowNs, 1);
  EXPECT_TRUE(policy.polls());
}

}  // namespace
}  // namespace martlet::shard
