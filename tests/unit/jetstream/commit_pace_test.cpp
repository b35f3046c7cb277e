#include "jetstream/commit_pace.h"

#include <gtest/gtest.h>

namespace martlet::jetstream {
namespace {

class PacedCommits : public testing::Test {
 protected:
  void Publish(int count) {
    for (; count > 0; --count) pace_.OnPublish();
  }
  void Commit(int published_meanwhile, uint64_t sync_us = 3000) {
    now_ms_ = std::max(now_ms_, pace_.start_ms());
    pace_.OnStart(now_ms_, sync_us);
    Publish(published_meanwhile);
    now_ms_ += sync_us / 1000;
    pace_.OnAnswered(now_ms_);
  }
  bool waits() const { return pace_.start_ms() > now_ms_; }

  CommitPace pace_;
  uint64_t now_ms_ = 1;
};

TEST_F(PacedCommits, TwoGroupsOfPublishersBecomeOne) {
  Publish(3);
  Commit(13);
  for (const int answered : {3, 16, 16}) {
    Publish(answered - 1);
    EXPECT_TRUE(waits());
    EXPECT_TRUE(pace_.OnPublish());
    EXPECT_FALSE(waits());
    Commit(0);
  }
}

TEST_F(PacedCommits, ALonePublisherAndAFastDiskNeverWait) {
  for (int round = 0; round < 10; ++round) {
    Publish(1);
    EXPECT_FALSE(waits());
    Commit(0);
  }
  Publish(8);
  Commit(8, 300);
  EXPECT_FALSE(waits());
}

TEST_F(PacedCommits, PublishersOnAScheduleSeldomWait) {
  int waited = 0;
  for (int round = 0; round < 10'000; ++round) {
    Commit(5);
    waited += waits() ? 1 : 0;
  }
  EXPECT_GT(waited, 10);
  EXPECT_LT(waited, 50);
}

TEST(SyncMeter, OnlySlowSyncsInARowAreABottleneck) {
  const auto is_bottleneck = [](uint64_t sync_us, uint64_t pause_us, uint64_t later_us = 0) {
    store::SyncMeter meter;
    uint64_t now = 1'000'000'000;
    for (const uint64_t end = now + 4'000'000; now < end; now += sync_us + pause_us)
      meter.Add(now, now + sync_us);
    return meter.IsBottleneck(now + later_us);
  };
  EXPECT_TRUE(is_bottleneck(2500, 300));
  EXPECT_FALSE(is_bottleneck(2500, 300, 4'000'000));
  EXPECT_FALSE(is_bottleneck(2500, 2500));
  EXPECT_FALSE(is_bottleneck(200, 0));
}

}  // namespace
}  // namespace martlet::jetstream
