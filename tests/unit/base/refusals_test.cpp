#include "base/refusals.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::base {
namespace {

TEST(Refusals, LogsOnceAMinuteAndCountsAll) {
  Refusals refusals;
  int lines = 0;
  for (uint64_t now = 0; now < 3 * Refusals::kKeptMs; now += 1000)
    lines += !refusals.Add(Refusal::kMaxFile, now).empty();
  EXPECT_EQ(lines, 3);
  EXPECT_EQ(refusals.Recent(3 * Refusals::kKeptMs).at(0).count, 180U);
}

TEST(Refusals, ForgetsWhatHasEnded) {
  Refusals refusals;
  refusals.Add(Refusal::kMaxFile, 5);
  EXPECT_EQ(refusals.Recent(4).size(), 1U) << "another thread's clock";
  EXPECT_EQ(refusals.Recent(Refusals::kKeptMs + 4).size(), 1U);
  EXPECT_TRUE(refusals.Recent(Refusals::kKeptMs + 5).empty());
}

TEST(Refusals, ManyStreamsCannotFloodTheLogOrHideAnotherReason) {
  Refusals refusals;
  size_t lines = 0;
  for (int i = 0; i < 1000; ++i)
    lines += !refusals.Add(Refusal::kStreamFull, 1, "A", std::to_string(i)).empty();
  EXPECT_EQ(lines, Refusals::kNamedMax + 1);
  EXPECT_EQ(refusals.Recent(1).back().count, 1000 - Refusals::kNamedMax);
  EXPECT_NE(refusals.Add(Refusal::kMaxStreams, 1, "B").find("\"B\""), std::string::npos);
}

}  // namespace
}  // namespace martlet::base
