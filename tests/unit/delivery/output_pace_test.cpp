#include "delivery/output_pace.h"

#include <gtest/gtest.h>

namespace martlet::delivery {
namespace {

constexpr uint64_t kMibPerSecond = uint64_t{1} << 20U;

TEST(OutputPace, AllowsWhatThePeerTookOfLate) {
  OutputPace pace;
  EXPECT_EQ(pace.room_bytes(), OutputPace::kLeastBytes);

  uint64_t sent = 0;
  uint64_t now_ms = 1'000'000;
  const auto send = [&](uint64_t bytes_per_second, int seconds) {
    for (int i = 0; i < seconds * 10; ++i) {
      now_ms += 100;
      pace.Look(sent += bytes_per_second / 10, now_ms);
    }
  };
  send(100 * kMibPerSecond, 1);  // a fast link has room at once
  EXPECT_GE(pace.room_bytes(), 90 * kMibPerSecond);
  send(100 * kMibPerSecond, 60);
  EXPECT_GE(pace.room_bytes(), 490 * kMibPerSecond);
  EXPECT_LE(pace.room_bytes(), 1100 * kMibPerSecond);

  send(kMibPerSecond, 20);  // the link became slow
  EXPECT_GE(pace.room_bytes(), 4 * kMibPerSecond);
  EXPECT_LE(pace.room_bytes(), 11 * kMibPerSecond);
  send(20'000, 20);
  EXPECT_EQ(pace.room_bytes(), OutputPace::kLeastBytes);
}

class FullRoute : public testing::Test {
 protected:
  void Wait(uint64_t ms, bool peer_takes) {
    for (const uint64_t end = now_ms_ + ms; now_ms_ < end; now_ms_ += OutputPace::kCheckMs)
      pace_.OnFull(progress_ += peer_takes ? 1 : 0, now_ms_);
  }

  OutputPace pace_;
  uint64_t progress_ = 0;
  uint64_t now_ms_ = 1'000'000;
};

TEST_F(FullRoute, APeerThatTakesNothingIsHungUntilTheSocketAcceptsMore) {
  pace_.Look(100, now_ms_);
  Wait(OutputPace::kHungMs, false);
  EXPECT_FALSE(pace_.is_hung());
  Wait(OutputPace::kCheckMs, false);
  pace_.Look(100, now_ms_);
  EXPECT_TRUE(pace_.is_hung());
  pace_.Look(101, now_ms_);
  EXPECT_FALSE(pace_.is_hung());
}

TEST_F(FullRoute, ASlowPeerIsNotHungWhenItPauses) {
  Wait(5000, true);
  Wait(60'000, false);
  EXPECT_FALSE(pace_.is_hung());
}

TEST_F(FullRoute, APeerThatHasCaughtUpIsNotSlowAnyMore) {
  Wait(5000, true);
  now_ms_ += 5000;
  Wait(500, true);  // its kernel still has room
  Wait(1500, false);
  EXPECT_TRUE(pace_.is_hung());
}

}  // namespace
}  // namespace martlet::delivery
