#include "shard/policy/shrink_detector.h"

#include <cstdint>

#include <gtest/gtest.h>

namespace martlet::shard {
namespace {

TEST(ShrinkDetector, NoticesALargeDropOnce) {
  constexpr int64_t kUnit = ShrinkDetector::kBytesMin;
  ShrinkDetector detector;
  EXPECT_FALSE(detector.HasShrunk(kUnit - 1));
  EXPECT_FALSE(detector.HasShrunk(0));
  EXPECT_FALSE(detector.HasShrunk(80 * kUnit));
  EXPECT_FALSE(detector.HasShrunk(71 * kUnit));
  EXPECT_TRUE(detector.HasShrunk(70 * kUnit));
  detector.OnTrimmed();
  EXPECT_FALSE(detector.HasShrunk(70 * kUnit));
  EXPECT_TRUE(detector.HasShrunk(0));
}

}  // namespace
}  // namespace martlet::shard
