#include "raft/core.h"

#include <string_view>

#include <gtest/gtest.h>

namespace martlet::raft {
namespace {

TEST(RaftCore, APanicStopsOnlyThatCore) {
  const uint64_t voter = 1;
  const CoreSettings settings{.id = voter,
                              .term = 1,
                              .voters = &voter,
                              .voter_count = 1,
                              .describe = [](const void*, uint64_t, PlainEntry*) {},
                              .heartbeat_ticks = 1,
                              .election_ticks_min = 2,
                              .election_ticks_max = 3,
                              .appends_in_flight = 1};
  const PlainMessage beyond_the_log{.from = 2, .to = voter, .term = 1, .commit = 9};
  Core* const one = MartletRaftNew();
  Core* const other = MartletRaftNew();
  CoreOutcome outcome;
  const auto run = [&](Core* core, const CoreCommand& command) {
    return MartletRaftRun(core, &command, &outcome);
  };
  EXPECT_TRUE(run(one, {.settings = &settings}));
  EXPECT_TRUE(run(other, {.settings = &settings}));
  EXPECT_FALSE(run(one, {.action = CoreAction::kStep, .message = &beyond_the_log}));
  EXPECT_TRUE(std::string_view(outcome.failure, outcome.failure_bytes).starts_with("to_commit 9"));
  EXPECT_FALSE(run(one, {CoreAction::kCampaign}));
  EXPECT_TRUE(run(other, {CoreAction::kCampaign}));
  EXPECT_EQ(outcome.status.leader, voter);
  MartletRaftFree(one);
  MartletRaftFree(other);
}

}  // namespace
}  // namespace martlet::raft
