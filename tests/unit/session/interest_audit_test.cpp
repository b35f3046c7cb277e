#include "session/interest/interest_audit.h"

#include <gtest/gtest.h>

namespace martlet::session {
namespace {

TEST(InterestAudit, ADifferenceCountsWhenItIsSeenTwice) {
  InterestSum held;
  held.Add("a", "", 1);
  const proto::InterestCheck same = {.filters = 1, .sum = base::Hexadecimal(held.sum())};
  const proto::InterestCheck other = {.filters = 2, .sum = base::Hexadecimal(held.sum())};
  InterestAudit audit;
  EXPECT_FALSE(audit.IsWrong(0, other, held));
  EXPECT_FALSE(audit.IsWrong(1, other, held));  // each account for itself
  EXPECT_TRUE(audit.IsWrong(0, other, held));
  EXPECT_FALSE(audit.IsWrong(0, same, held));
  EXPECT_FALSE(audit.IsWrong(0, other, held));
}

TEST(InterestAudit, AReplayIsToBeHadOnceInAPeriod) {
  InterestAudit audit;
  EXPECT_TRUE(audit.MayReplay(0));
  audit.WantReplay();
  audit.BeginReplay(100);
  EXPECT_FALSE(audit.wants_replay());
  EXPECT_TRUE(audit.EndReplay());
  EXPECT_FALSE(audit.EndReplay());
  EXPECT_FALSE(audit.MayReplay(100 + InterestAudit::kPeriodMs - 1));
  EXPECT_TRUE(audit.MayReplay(100 + InterestAudit::kPeriodMs));
}

}  // namespace
}  // namespace martlet::session
