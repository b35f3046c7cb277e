#include "shard/policy/turn_watch.h"

#include <gtest/gtest.h>

namespace martlet::shard {
namespace {

using delivery::Labour;
using delivery::Work;

constexpr uint64_t kMs = 1'000'000;

class TurnWatchTest : public testing::Test {
 protected:
  TurnWatchTest() {
    watch_.Look(1000 * kMs, clocks_);
    watch_.Begin(work_);
  }
  /// A turn of which the thread ran all but `waited_ms`.
  std::optional<TurnWatch::LongTurn> Turn(uint64_t ms, uint64_t waited_ms = 0) {
    clocks_.cpu_ns += (ms - waited_ms) * kMs;
    clocks_.waited_ns += waited_ms * kMs;
    const auto turn = watch_.Judge(ms * kMs, clocks_, work_);
    watch_.Look(1000 * kMs, clocks_);
    return turn;
  }
  TurnWatch watch_;
  TurnWatch::Clocks clocks_ = {.cpu_ns = 5000 * kMs, .waited_ns = 70 * kMs};
  Work work_ = {.operations = 100, .matching = 100, .subscriptions = 100, .delivery = 100};
};

TEST_F(TurnWatchTest, OnlyTheTimeOnTheCpuCounts) {
  EXPECT_FALSE(Turn(20, 16));
  EXPECT_TRUE(Turn(20, 4));
}

TEST_F(TurnWatchTest, AProcessThatWasStoppedDidNothing) {
  EXPECT_FALSE(watch_.Judge(10'000 * kMs, clocks_, work_));
}

TEST_F(TurnWatchTest, TheMostStepsTellWhatItDid) {
  work_.operations += 10;
  work_.matching += 1000;
  work_.delivery += 30;
  const auto turn = Turn(7);
  ASSERT_TRUE(turn);
  EXPECT_EQ(turn->labour, Labour::kMatching);
  EXPECT_EQ(turn->ns, 7 * kMs);
}

TEST_F(TurnWatchTest, WhatWasMeasuredExplainsMoreThanSteps) {
  work_.subscriptions += 100'000;  // by those that were closed
  watch_.Add(Labour::kTimers, 1 * kMs);
  watch_.Add(Labour::kClosing, 3 * kMs);
  watch_.Add(Labour::kClosing, 3 * kMs);
  EXPECT_EQ(Turn(9)->labour, Labour::kClosing);
  EXPECT_EQ(Turn(20)->labour, Labour::kSubscriptions);  // most of it was something else
}

TEST_F(TurnWatchTest, EachTurnBeginsAnew) {
  watch_.Add(Labour::kClosing, 6 * kMs);
  work_.matching += 1000;
  watch_.Begin(work_);
  work_.delivery += 10;
  EXPECT_EQ(Turn(7)->labour, Labour::kDelivery);
}

}  // namespace
}  // namespace martlet::shard
