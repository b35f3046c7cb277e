#include "shard/policy/idle_detector.h"

#include <gtest/gtest.h>

namespace martlet::shard {
namespace {

class IdleDetectorTest : public testing::Test {
 protected:
  /// Looks until it is time to trim; how many looks that took, `max` when it never was.
  int LooksUntilTrim(int max = 10) {
    for (int looks = 1; looks < max; ++looks) {
      if (idle_detector_.Look(totals_)) return looks;
    }
    return max;
  }
  // Of 10,000 clients every two minutes, between two looks.
  static constexpr uint64_t kPings = 1200;
  void Work() { totals_.bytes += 10 << 20; }

  IdleDetector idle_detector_;
  IdleDetector::Totals totals_;
};

TEST_F(IdleDetectorTest, NothingHappenedNothingToLookFor) {
  EXPECT_FALSE(idle_detector_.WantsLooks(totals_));
}

TEST_F(IdleDetectorTest, TrimsOnceAfterWork) {
  Work();
  EXPECT_TRUE(idle_detector_.WantsLooks(totals_));
  EXPECT_EQ(LooksUntilTrim(), 3);  // the first still sees the work
  EXPECT_FALSE(idle_detector_.WantsLooks(totals_));
}

TEST_F(IdleDetectorTest, WaitsWhileThereIsWork) {
  for (int look = 0; look < 100; ++look) {
    Work();
    EXPECT_FALSE(idle_detector_.Look(totals_));
  }
  EXPECT_EQ(LooksUntilTrim(), 2);
}

TEST_F(IdleDetectorTest, APauseIsNotQuiet) {
  for (int look = 0; look < 100; ++look) {
    if (look % 2 == 0) Work();
    EXPECT_FALSE(idle_detector_.Look(totals_)) << look;
  }
}

TEST_F(IdleDetectorTest, LittleWorkAfterAFloodIsQuietOnce) {
  const auto look = [this] {
    totals_.bytes += 300 << 10;  // a thousand small messages a second
    return idle_detector_.Look(totals_);
  };
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(look()) << i;
  totals_.bytes += 400 << 20;
  EXPECT_FALSE(look());
  EXPECT_FALSE(look());
  EXPECT_TRUE(look());
  for (int i = 0; i < 100; ++i) EXPECT_FALSE(look()) << i;
}

TEST_F(IdleDetectorTest, PingsOfIdleClientsAreQuiet) {
  Work();
  int looks = 1;
  for (;; ++looks) {
    totals_.bytes += kPings;
    if (idle_detector_.Look(totals_)) break;
  }
  EXPECT_EQ(looks, 3);
  // ... and it takes minutes of them until it is worth to look again.
  for (int i = 0; i < 200; ++i) {
    totals_.bytes += kPings;
    EXPECT_FALSE(idle_detector_.WantsLooks(totals_));
  }
}

TEST_F(IdleDetectorTest, ClientsThatComeAndGoAreWork) {
  totals_.connects = 1000;  // and none is open any more
  EXPECT_TRUE(idle_detector_.WantsLooks(totals_));
  EXPECT_EQ(LooksUntilTrim(), 3);
  totals_.connects += 1;
  EXPECT_FALSE(idle_detector_.WantsLooks(totals_));
}

TEST_F(IdleDetectorTest, ClientsThatOnlyGoAreWork) {
  totals_ = {.connects = 1000, .connections = 1000};
  EXPECT_EQ(LooksUntilTrim(), 3);
  EXPECT_FALSE(idle_detector_.WantsLooks(totals_));
  totals_.connections = 0;
  EXPECT_TRUE(idle_detector_.WantsLooks(totals_));
}

TEST_F(IdleDetectorTest, SubscriptionsThatGoAreWork) {
  totals_.subscriptions = 1'000'000;
  EXPECT_EQ(LooksUntilTrim(), 3);
  totals_.subscriptions = 0;
  EXPECT_TRUE(idle_detector_.WantsLooks(totals_));
  EXPECT_EQ(LooksUntilTrim(), 3);
  EXPECT_FALSE(idle_detector_.WantsLooks(totals_));
}

}  // namespace
}  // namespace martlet::shard
