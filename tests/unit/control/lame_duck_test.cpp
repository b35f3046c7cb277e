#include "control/lame_duck.h"

#include <chrono>
#include <string>

#include <gtest/gtest.h>

namespace martlet::control {
namespace {

struct LameDuckSchedule : testing::Test {
  LameDuckSchedule() { duck.Begin(std::chrono::seconds(1)); }

  base::TimerWheel timers{0};
  LameDuck::Schedule schedule = {{1, 3}, {.pause = std::chrono::milliseconds(100), .batch = 2}};
  std::string calls;  // the shard of each closed client, then a full stop
  LameDuck duck{timers,
                1,
                {.grace_over = [this] { return schedule; },
                 .close_one = [this](unsigned shard) { calls += std::to_string(shard); },
                 .finished = [this] { calls += '.'; }}};
};

TEST_F(LameDuckSchedule, ClosesBatchesOnTheFullestShardAfterTheGrace) {
  timers.Advance(999);
  EXPECT_EQ(calls, "");
  timers.Advance(1000);
  timers.Advance(1049);
  EXPECT_EQ(calls, "11");
  timers.Advance(1100);
  EXPECT_EQ(calls, "1101.");
}

TEST_F(LameDuckSchedule, FinishesIfAllClientsLeftDuringTheGrace) {
  schedule.clients = {0, 0};
  timers.Advance(1000);
  EXPECT_EQ(calls, ".");
}

TEST_F(LameDuckSchedule, ClosesNobodyAfterCancel) {
  timers.Advance(1000);
  duck.Cancel();
  timers.Advance(5000);
  EXPECT_EQ(calls, "11");
}

}  // namespace
}  // namespace martlet::control
