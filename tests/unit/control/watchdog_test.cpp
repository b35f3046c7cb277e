#include "control/watchdog.h"

#include <gtest/gtest.h>

namespace martlet::control {
namespace {

TEST(Watchdog, AsksAgainOnlyAfterAllShardsHaveAnswered) {
  base::TimerWheel timers(0);
  int rounds = 0;
  Watchdog watchdog(timers, 2, [&] { ++rounds; });
  watchdog.Start(10);
  timers.Advance(10);
  EXPECT_FALSE(watchdog.OnPulse());
  timers.Advance(100);
  EXPECT_EQ(rounds, 1);
  EXPECT_TRUE(watchdog.OnPulse());
  timers.Advance(110);
  EXPECT_EQ(rounds, 2);
}

TEST(Watchdog, IsSilentWithoutAPeriodAndAfterStop) {
  base::TimerWheel timers(0);
  Watchdog watchdog(timers, 1, [] { ADD_FAILURE(); });
  watchdog.Start(0);
  timers.Advance(100);
  watchdog.Start(10);
  watchdog.Stop();
  timers.Advance(200);
}

}  // namespace
}  // namespace martlet::control
