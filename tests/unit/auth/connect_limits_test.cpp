#include "auth/connect_limits.h"

#include <gtest/gtest.h>

namespace martlet::auth {
namespace {

TEST(ConnectLimitsTest, NetworksCountSingleBits) {
  EXPECT_TRUE(IsInNetwork("10.127.0.1", "10.0.0.9/9"));
  EXPECT_FALSE(IsInNetwork("10.128.0.1", "10.0.0.9/9"));
  EXPECT_TRUE(IsInNetwork("fd00::1", "fc00::/7"));
  EXPECT_FALSE(IsInNetwork("fe00::1", "fc00::/7"));
}

TEST(ConnectLimitsTest, FamiliesDoNotMix) {
  EXPECT_FALSE(IsInNetwork("10.0.0.1", "::/0"));
  EXPECT_FALSE(IsInNetwork("::1", "0.0.0.0/0"));
  EXPECT_FALSE(IsInNetwork("", "0.0.0.0/0"));
}

TEST(ConnectLimitsTest, MalformedTextIsRefused) {
  for (const char* text : {"10.0.0.1", "10.0.0.0/33", "10.0.0/8", "/8", "12/8", "::/-1", "::/"}) {
    EXPECT_FALSE(IsNetwork(text)) << text;
  }
  for (const char* text : {"", "24:00:00", "12:60:00", "12:00", "12-00-00", "12:00:0x"}) {
    EXPECT_FALSE(ParseTimeWindow(text, "9:00:00")) << text;
  }
}

TEST(ConnectLimitsTest, AWindowCanSpanMidnight) {
  constexpr int64_t kHour = 3600;
  const std::vector<TimeWindow> night = {*ParseTimeWindow("22:00:00", "6:00:00")};
  EXPECT_EQ(*EndOfOpenWindow(night, "UTC", 23 * kHour), 30 * kHour);
  EXPECT_EQ(*EndOfOpenWindow(night, "UTC", 29 * kHour), 30 * kHour);
  EXPECT_EQ(*EndOfOpenWindow(night, "UTC", 30 * kHour), 0);
}

TEST(ConnectLimitsTest, AZoneIsANameAndNoPath) {
  for (const char* zone : {"/etc/localtime", "../zoneinfo/UTC", "Asia//Tokyo", "No/Where"}) {
    EXPECT_FALSE(EndOfOpenWindow({{0, 1}}, zone, 0).ok()) << zone;
  }
}

}  // namespace
}  // namespace martlet::auth
