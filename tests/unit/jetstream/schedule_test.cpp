// When schedules fire.
#include "jetstream/stream/schedule.h"

#include <cstdint>
#include <string>

#include <gtest/gtest.h>

#include "base/go_text.h"
#include "jetstream/account.h"
#include "jetstream/rfc3339.h"
#include "jetstream/settings.h"
#include "world.h"

namespace martlet::jetstream {
namespace {

// "error 10189", or the time, and whether it repeats.
std::string Next(const std::string& pattern, const std::string& zone = "",
                 const std::string& from = "2026-01-31T22:59:59.5Z") {
  std::string headers = "NATS/1.0\r\nNats-Schedule: " + pattern + "\r\n";
  if (!zone.empty()) headers += "Nats-Schedule-Time-Zone: " + zone + "\r\n";
  ApiError error;
  const int64_t now = ParseTime(from).value_or(0);
  const auto next = NextFiring(headers + "\r\n", now, now, error);
  if (!next) return "error " + std::to_string(error.number);
  return base::GoTime(next->time_ns) + (next->repeats ? " and again" : "");
}

TEST(Schedule, FiresOnceOrInIntervals) {
  EXPECT_EQ(Next("@at 2020-01-01T00:00:00Z"), "2020-01-01T00:00:00Z");
  EXPECT_EQ(Next("@every 1m30s"), "2026-01-31T23:01:30Z and again");
  for (const char* const wrong : {"@at tomorrow", "@every 100ms", "@every x", "bad", "@never"}) {
    EXPECT_EQ(Next(wrong), "error 10189") << wrong;
  }
  EXPECT_EQ(Next("@every 5s", "UTC"), "error 10189");
}

TEST(Schedule, FollowsPatterns) {
  EXPECT_EQ(Next("* * * * * *"), "2026-01-31T23:00:00Z and again");
  EXPECT_EQ(Next("0 */15 * * * *"), "2026-01-31T23:00:00Z and again");
  EXPECT_EQ(Next("30 5,10 1-3 * * *"), "2026-02-01T01:05:30Z and again");
  EXPECT_EQ(Next("@monthly"), "2026-02-01T00:00:00Z and again");
  EXPECT_EQ(Next("@weekly"), "2026-02-01T00:00:00Z and again");
  EXPECT_EQ(Next("0 0 12 * * mon"), "2026-02-02T12:00:00Z and again");
  EXPECT_EQ(Next("0 0 0 29 feb *"), "2028-02-29T00:00:00Z and again");
  // Without a star it is enough that one of the two days matches.
  EXPECT_EQ(Next("0 0 0 10 * tue"), "2026-02-03T00:00:00Z and again");
  for (const char* const wrong :
       {"0 0 0 31 2 *", "* * * * *", "60 * * * * *", "* * * 0 * *", "5-1 * * * * *",
        "*/0 * * * * *", "1/2/3 * * * * *", "1-2-3 * * * * *", "-1 * * * * *"}) {
    EXPECT_EQ(Next(wrong), "error 10189") << wrong;
  }
}

TEST(Schedule, KnowsTimeZones) {
  EXPECT_EQ(Next("0 0 0 * * *", "No/Where"), "error 10223");
  EXPECT_EQ(Next("0 0 0 * * *", "/etc/localtime"), "error 10223");
  if (Next("0 0 0 * * *", "Europe/Berlin") == "error 10223") GTEST_SKIP() << "no time zones here";
  EXPECT_EQ(Next("0 0 0 * * *", "Europe/Berlin"), "2026-01-31T23:00:00Z and again");
  // There is no half past two in the night in which the clocks go forward.
  EXPECT_EQ(Next("0 30 2 * * *", "Europe/Berlin", "2026-03-28T12:00:00Z"),
            "2026-03-30T00:30:00Z and again");
}

TEST(Schedule, GoesOnAfterAStart) {
  store::SimulatedDisk disk(1);
  World world(&disk);
  const auto count = [&] { return world.Ask("$JS.API.DIRECT.GET.S.t", ""); };
  ASSERT_NE(world
                .Ask("$JS.API.STREAM.CREATE.S",
                     R"({"name":"S","subjects":["s","t"],"allow_msg_schedules":true,)"
                     R"("allow_direct":true,"max_msgs_per_subject":100})")
                .find("\"did_create\":true"),
            std::string::npos);
  EXPECT_EQ(world.Ask("s", "hi",
                      "NATS/1.0\r\nNats-Schedule: @every 10s\r\nNats-Schedule-Target: t\r\n\r\n"),
            R"({"stream":"S","seq":1})");
  world.Pass(11 * kSecondNs);
  EXPECT_EQ(count(), "hi");
  const Stream& stream = *world.Find("S");
  EXPECT_EQ(stream.log().state().messages, 2u);
  disk.Crash();
  world.Start();
  world.Pass(5 * kSecondNs);
  EXPECT_EQ(world.Find("S")->log().state().messages, 2u);
  world.Pass(6 * kSecondNs);
  EXPECT_EQ(world.Find("S")->log().state().messages, 3u);
}

}  // namespace
}  // namespace martlet::jetstream
