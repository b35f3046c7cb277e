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

}  // namespace
}  // namespace martlet::delivery
