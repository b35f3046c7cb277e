// Each rule of the README has a story that ends well with the rule, and badly without it.
#include <algorithm>

#include <gtest/gtest.h>

#include "chaos.h"
#include "world.h"

namespace martlet::raft {
namespace {

using Story = void (*)(World&);

void ExpectNeeded(Rule rule, Story story, const std::string& harm) {
  World with(4);
  story(with);
  EXPECT_EQ(with.violation, "");
  World without(4, 1, {.broken = rule});
  story(without);
  EXPECT_TRUE(without.violation.starts_with(harm)) << "without the rule: " << without.violation;
}

void RequireProgress(World& world) {
  if (!world.Commit("progress") || !world.RunUntil([&] { return world.HasConverged(); })) {
    world.Violate("a stall");
  }
}

void Restart(Server& server) {
  server.Stop();
  ASSERT_TRUE(server.Start());
}

// Returns when the others have the leader's last entry and do not know that it is committed.
void SpreadAndCrash(World& world, Server& leader) {
  for (const auto& [id, server] : world.servers) world.cuts.insert({id, leader.id});
  world.Run(100);
  leader.Stop();
  world.cuts.clear();
}

TEST(RaftRules, NothingIsSentBeforeTheTermIsDurable) {
  const Story story = [](World& world) {
    world.FoundAndElect({1});
    world.Change(Change::kAddLearner, MemberOf(2, 1));
    RequireProgress(world);
    world[1].replicas[kGroup].Save();
    world.Run(1500);
    Restart(world[1]);
    world[1].disk_hangs = true;
    world[1].group().Propose("forgotten");
    world.Run(500);
    Restart(world[1]);
    world[1].group().Propose("another");
    RequireProgress(world);
  };
  ExpectNeeded(Rule::kDurableTerm, story, "members apply different entries");
}

TEST(RaftRules, AnswersWaitForTheirEntries) {
  const Story story = [](World& world) {
    world.FoundAndElect({1, 2, 3});
    world[2].disk_ms = world[3].disk_ms = 300;
    RequireProgress(world);
  };
  ExpectNeeded(Rule::kDurableAnswers, story, "a commit without a durable majority");
}

TEST(RaftRules, AMemberThatHasLostItsLogTakesNoPart) {
  const Story story = [](World& world) {
    world.FoundAndElect({1, 2, 3});
    world[3].Stop();
    world.Commit("only on 1 and 2");
    world[1].Stop();
    world[2].Stop();
    world[2].disk.files.Remove("raft/1.log");
    world.may_fail.insert(MemberOf(2, 1));
    world[2].Start();
    world[3].Start();
    world.Commit("instead");
  };
  ExpectNeeded(Rule::kRetireLostMember, story, "members apply different entries");
}

TEST(RaftRules, ACheckpointCountsAsCommitted) {
  const Story story = [](World& world) {
    world.FoundAndElect({1, 2, 3});
    RequireProgress(world);
    world[2].replicas[kGroup].Save();
    Restart(world[2]);
    RequireProgress(world);
  };
  // The first start is one from a checkpoint too.
  ExpectNeeded(Rule::kCommitOfCheckpoint, story, "raft-rs has stopped");
}

TEST(RaftRules, ALeaderThatAppliesItsRemovalStepsDown) {
  const Story story = [](World& world) {
    world.FoundAndElect({1, 2, 3}).Propose(Change::kRemove, MemberOf(2, 1));
    world[3].group().SetEligible(false);
    SpreadAndCrash(world, world[1]);
    world[1].Start();
    world[1].group().SetEligible(false);
    world.RunUntil([&] { return world[2].group().applied().members.voters.size() == 2; });
    world[3].group().SetEligible(true);
    if (!world.Commit("progress") || world[2].group().is_leader()) world.Violate("a stall");
  };
  ExpectNeeded(Rule::kRemovedLeader, story, "a stall");
}

TEST(RaftRules, TheCommitOfAChangeIsDurableBeforeItApplies) {
  const Story story = [](World& world) {
    world.FoundAndElect({1, 2});
    world.Change(Change::kRemove, MemberOf(2, 1));
    world[2].Forget(kGroup);
    Restart(world[1]);
    RequireProgress(world);
  };
  ExpectNeeded(Rule::kDurableChange, story, "a stall");
}

TEST(RaftRules, ARemovalWaitsUntilTheRestKnowOfIt) {
  const Story story = [](World& world) {
    world.FoundAndElect({1, 2, 3, 4});
    world[2].disk_ms = world[3].disk_ms = 200;
    world.Change(Change::kRemove, MemberOf(4, 1));
    world[4].Forget(kGroup);
    world[1].Stop();
    world[2].Stop();
    world[3].Stop();
    world.Run(100);
    world[2].Start();
    world[3].Start();
    RequireProgress(world);
  };
  ExpectNeeded(Rule::kRemovalWaits, story, "a stall");
}

TEST(RaftRules, ALostSnapshotIsRepeated) {
  const Story story = [](World& world) {
    world.FoundAndElect({1});
    world.filter = [lost = false](ServerId, ServerId, std::string_view frame) mutable {
      const auto is_snapshot = [](auto& it) { return it.plain.kind == MessageKind::kSnapshot; };
      return std::ranges::none_of(MessagesOf(frame), is_snapshot) || std::exchange(lost, true);
    };
    world.Change(Change::kAddLearner, MemberOf(2, 1));
    RequireProgress(world);
  };
  ExpectNeeded(Rule::kReportSnapshot, story, "a stall");
}

TEST(RaftRules, AReadAsksAMajority) {
  const Story story = [](World& world) {
    world.FoundAndElect({1, 2, 3});
    world[1].paused = true;
    world.Isolate(1);
    world.Commit("newer");
    world[1].paused = false;
    world.BeginRead(world[1]);
    world.Run(3000);
  };
  ExpectNeeded(Rule::kReadByQuorum, story, "a stale read");
}

TEST(RaftRules, ALeaderWhoseDiskHangsHandsOver) {
  const Story story = [](World& world) {
    world.FoundAndElect({1, 2, 3});
    world[1].disk_hangs = true;
    const uint64_t began = world.now;
    if (!world.Commit("progress") || world.now - began > 2500) world.Violate("a stall");
  };
  ExpectNeeded(Rule::kWatchDisk, story, "a stall");
}

TEST(RaftRules, AReplayIsIdentical) {
  EXPECT_EQ(RunChaos(1).trace, RunChaos(1).trace);
  EXPECT_NE(RunChaos(1, Rule::kSeededTimeout).trace, RunChaos(1, Rule::kSeededTimeout).trace);
}

}  // namespace
}  // namespace martlet::raft
