#include "companion/redrive/tally.h"

#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace martlet::redrive {
namespace {

TEST(Tally, SaysWhatWentWhereAndWhatStays) {
  Tally tally;
  tally.Sent("A", 5, true);
  tally.Sent("B", 1, false);
  tally.Sent("A", 4, false);
  tally.Deleted();
  for (uint64_t sequence = 1; sequence <= 7; ++sequence) tally.Skipped(sequence, "why");
  EXPECT_THAT(tally.Summary(false),
              testing::ElementsAre("Sent 2 to A, which had 1 from an earlier attempt",
                                   "Sent 1 to B", "Skipped 7 (#1, #2, #3, #4, #5, ...): why",
                                   "Stored out of order after a failure: 1",
                                   "3 sent, 1 deleted, 7 skipped"));
}

TEST(Tally, TheNumberOfReasonsIsBounded) {
  Tally tally;
  for (uint64_t sequence = 1; sequence <= 500; ++sequence) {
    tally.Skipped(sequence, std::to_string(sequence));
  }
  EXPECT_EQ(tally.Summary(true).size(), Tally::kReasonsMax + 2);
  EXPECT_EQ(tally.Summary(true).back(), "Dry run: 0 to send, 500 to skip");
}

}  // namespace
}  // namespace martlet::redrive
