#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "jetstream/overview/rows.h"
#include "jetstream/overview/stop_check.h"
#include "jetstream/replication/tick_pace.h"

namespace martlet::jetstream {
namespace {

std::string StopVerdict(size_t voters, size_t absent) {
  StopCheck check;
  check.Add({.label = "stream S",
             .voters = voters,
             .absences = std::vector<std::string>(absent, "n is offline")});
  const auto reasons = check.Finish();
  return reasons.empty() ? "yes" : std::string(reasons.front().kind);
}

TEST(StopCheck, AMajorityMustBeLeftWithoutThisServer) {
  EXPECT_EQ(StopVerdict(1, 0), "unreplicated");
  EXPECT_EQ(StopVerdict(2, 0), "unreplicated");
  EXPECT_EQ(StopVerdict(3, 0), "yes");
  EXPECT_EQ(StopVerdict(3, 1), "quorum");
  EXPECT_EQ(StopVerdict(4, 0), "yes");
  EXPECT_EQ(StopVerdict(4, 1), "quorum");
  EXPECT_EQ(StopVerdict(5, 1), "yes");
  EXPECT_EQ(StopVerdict(5, 2), "quorum");
}

TEST(StopCheck, WaitingHelpsWhileAThirdReplicaJoins) {
  const auto verdict = [](size_t voters, size_t assigned) {
    StopCheck check;
    check.Add({.label = "stream S", .voters = voters, .assigned = assigned});
    const auto reasons = check.Finish();
    return reasons.empty() ? "yes" : std::string(reasons.front().kind);
  };
  EXPECT_EQ(verdict(1, 3), "quorum");
  EXPECT_EQ(verdict(2, 3), "quorum");
  EXPECT_EQ(verdict(1, 2), "unreplicated");
  EXPECT_EQ(verdict(3, 5), "yes");
}

TEST(StopCheck, ManyReasonsOfOneKindHideNoneOfTheOther) {
  StopCheck check;
  for (int i = 0; i < 1000; ++i) check.Add({.label = "stream R"});
  check.Add({.label = "stream S", .voters = 3, .absences = {"n2 is offline"}});
  const auto reasons = check.Finish();
  ASSERT_EQ(reasons.size(), StopCheck::kListedMax + 2);
  EXPECT_EQ(reasons[StopCheck::kListedMax].kind, "quorum");
  EXPECT_EQ(reasons.back().text, "More streams have fewer than three replicas: 992.");
}

TEST(LimitRows, StreamsInTroubleComeBeforeLargeOnes) {
  std::vector<StreamRow> rows = {
      {.name = "large", .bytes = 1000},
      {.name = "small", .bytes = 1},
      {.name = "lags",
       .consumer_lag = 2,
       .consumers = {{.name = "idle"}, {.name = "late", .undelivered = 2}}},
      {.name = "behind", .peers = {{"n2", 5, false}}}};
  LimitRows(rows, 3, 1);
  ASSERT_EQ(rows.size(), 3U);
  EXPECT_EQ(rows[0].name + rows[1].name + rows[2].name, "largelagsbehind");
  ASSERT_EQ(rows[1].consumers.size(), 1U);
  EXPECT_EQ(rows[1].consumers[0].name, "late");
  LimitRows(rows, 1, 0);
  EXPECT_EQ(rows.at(0).name, "behind");
}

TEST(TickPace, OnlyRepeatedDelaysLengthenTheTick) {
  TickPace pace;
  pace.OnTick(1000, 900);
  EXPECT_EQ(pace.wanted_ms(), raft::Node::kTickMs);
  pace.OnTick(2000, 200);
  EXPECT_EQ(pace.wanted_ms(), 400U);
  pace.OnTick(6500, 5000);
  EXPECT_EQ(pace.wanted_ms(), TickPace::kLongestMs);
  for (uint64_t now = 7000; now <= 7000 + 2 * TickPace::kPeriodMs; now += 500) pace.OnTick(now, 1);
  EXPECT_EQ(pace.wanted_ms(), raft::Node::kTickMs);
}

}  // namespace
}  // namespace martlet::jetstream
