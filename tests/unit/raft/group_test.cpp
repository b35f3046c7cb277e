#include <gtest/gtest.h>

#include "world.h"

namespace martlet::raft {
namespace {

#define EXPECT_SOON(world, condition) EXPECT_TRUE((world).RunUntil([&] { return condition; }))

TEST(RaftGroup, ASoleVoterLeadsAtOnceAndCommitsWhatIsDurable) {
  World world(1);
  world[1].disk_hangs = true;
  world.Found({1});
  Group& group = world[1].group();
  EXPECT_TRUE(group.is_leader());
  EXPECT_EQ(group.BeginRead(), 0U);
  EXPECT_EQ(group.Propose("one"), 3U);
  world.Run(500);
  EXPECT_EQ(group.committed(), 1U);
  world[1].disk_hangs = false;
  EXPECT_SOON(world, group.applied().index == 3);
  const uint64_t round = group.BeginRead();
  EXPECT_EQ(group.confirmed_read(), round);
  EXPECT_EQ(world.violation, "");
}

TEST(RaftGroup, GroupsInMemoryWriteNothing) {
  World world(3);
  world.Found({1, 2, 3}, kGroup, true);
  EXPECT_TRUE(world.Commit("one"));
  EXPECT_TRUE(world.Change(Change::kRemove, MemberOf(world.Leader()->id % 3 + 1, 1)));
  EXPECT_TRUE(world.Commit("two"));
  EXPECT_EQ(world[1].disk.files.written(), 0U);
  EXPECT_EQ(world.violation, "");
}

TEST(RaftGroup, OnlyALeaderTakesProposals) {
  World world(3);
  Group& leader = world.FoundAndElect({1, 2, 3});
  EXPECT_EQ(world[2].group().Propose("one"), 0U);
  EXPECT_EQ(world[2].group().BeginRead(), 0U);
  EXPECT_FALSE(world[2].group().HandOver());
  EXPECT_TRUE(world[2].group().Peers().empty());
  EXPECT_TRUE(leader.HandOver(MemberOf(3, 1)));
  EXPECT_EQ(leader.Propose("one"), 0U);
  EXPECT_TRUE(world.RunUntil([&] { return world[3].group().is_leader(); }, 200));
}

TEST(RaftGroup, RefusesChangesThatMakeNoSense) {
  World world(4);
  Group& leader = world.FoundAndElect({1, 2, 3});
  EXPECT_FALSE(leader.Propose(Change::kRemove, leader.self()));
  EXPECT_FALSE(leader.Propose(Change::kAddLearner, MemberOf(2, 1)));
  EXPECT_FALSE(leader.Propose(Change::kPromote, MemberOf(4, 1)));
  EXPECT_FALSE(leader.Propose(Change::kRemove, MemberOf(4, 1)));
  EXPECT_TRUE(leader.Propose(Change::kAddLearner, MemberOf(4, 1)));
  EXPECT_FALSE(leader.Propose(Change::kRemove, MemberOf(2, 1)));
  EXPECT_SOON(world, leader.Peers().size() == 3);
  EXPECT_EQ(leader.Peers().back().silent_ms, UINT64_MAX);
  EXPECT_FALSE(leader.HandOver(MemberOf(4, 1)));
}

TEST(RaftGroup, ElectsWithinTwoSecondsOfACrash) {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    World world(3, seed);
    world.FoundAndElect({1, 2, 3});
    world.Run(seed % 2 == 0 ? 3000 + 10 * seed : 10 * seed);  // with and without a rest
    world[1].Stop();
    const uint64_t began = world.now;
    EXPECT_TRUE(world.Commit("one"));
    EXPECT_LT(world.now - began, 2000U) << "seed " << seed;
  }
}

TEST(RaftGroup, ElectsInOneTermWhenTheLeadersConnectionsClose) {
  for (uint64_t seed = 1; seed <= 36; ++seed) {
    World world(3, seed);
    Group& leader = world.FoundAndElect({1, 2, 3}, seed);
    const uint64_t term = leader.term();
    world.Run(seed % 2 == 0 ? 3000 : 100);  // with and without a rest
    if (seed % 3 != 0) {                    // with different logs
      world.cuts.emplace(1, 1 + seed % 3);
      ASSERT_TRUE(world.Commit("one", seed));
    }
    world[1].Stop();
    world.Run(World::kStepMs);
    world[2].node->OnDisconnected(1);
    world.Run(seed / 6 * World::kStepMs);
    world[3].node->OnDisconnected(1);
    ASSERT_TRUE(world.RunUntil([&] { return world.Leader(seed) != nullptr; }, 150)) << seed;
    EXPECT_EQ(world.Leader(seed)->group(seed).term(), term + 1) << seed;
  }
}

TEST(RaftGroup, AFollowerAnswersThePreVoteOfItsOwnLeader) {
  World world(2);
  Group& leader = world.FoundAndElect({1, 2});
  ASSERT_TRUE(world.Commit("one"));
  const uint64_t term = leader.term();
  leader.StepDown();
  leader.Campaign();
  EXPECT_TRUE(world.RunUntil([&] { return leader.is_leader(); }, 300));
  EXPECT_EQ(leader.term(), term + 1);
}

TEST(RaftGroup, TheLastFrameOfALostLeaderDelaysNoElection) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    World world(3, seed);
    Group& leader = world.FoundAndElect({1, 2, 3}, seed);
    world.Run(100);
    std::string last;
    world.filter = [&](ServerId from, ServerId to, std::string_view frame) {
      if (from == 1 && to == 2 && last.empty()) last = frame;
      return from != 1;
    };
    leader.Propose("one");
    ASSERT_TRUE(world.RunUntil([&] { return !last.empty(); }));
    world[1].Stop();
    for (const ServerId follower : {2, 3}) world[follower].node->OnDisconnected(1);
    world[2].Receive(last);
    ASSERT_TRUE(world.RunUntil([&] { return world.Leader(seed) != nullptr; }, 150)) << seed;
  }
}

TEST(RaftGroup, LinksThatBreakInTurnDeposeNobody) {
  for (uint64_t seed = 1; seed <= 8; ++seed) {
    World world(3, seed);
    Group& leader = world.FoundAndElect({1, 2, 3}, seed);
    const uint64_t term = leader.term();
    for (const ServerId follower : {2, 3}) {
      world[follower].node->OnDisconnected(1);
      world[follower].node->OnConnected(1);
      ASSERT_TRUE(world.Commit("one", seed));
      world.Run(200);
    }
    world.Run(1000);
    EXPECT_TRUE(leader.is_leader()) << seed;
    EXPECT_EQ(leader.term(), term) << seed;
  }
}

TEST(RaftGroup, ABrokenLinkDeposesNobody) {
  for (const uint64_t broken_ms : {0, 300, 10'000}) {
    World world(3);
    const Group& leader = world.FoundAndElect({1, 2, 3});
    const uint64_t term = leader.term();
    for (const ServerId follower : {2, 3}) {
      world.Run(3000);
      world.cuts = {{1, follower}, {follower, 1}};
      world[1].node->OnDisconnected(follower);
      world[follower].node->OnDisconnected(1);
      world.Run(broken_ms);
      world.cuts.clear();
    }
    world.Run(3000);
    EXPECT_TRUE(leader.is_leader());
    EXPECT_EQ(leader.term(), term);
    EXPECT_EQ(world[3].group().leader(), leader.self());
  }
}

TEST(RaftGroup, TheLeaderSendsWhileItWrites) {
  World world(3);
  Group& leader = world.FoundAndElect({1, 2, 3});
  world[1].disk_hangs = true;
  const uint64_t index = leader.Propose("one");
  EXPECT_TRUE(world.RunUntil([&] { return leader.committed() == index; }, 100));
}

TEST(RaftGroup, ACommitCostsNoFrameBeforeTheNextTick) {
  World world(3);
  Group& leader = world.FoundAndElect({1, 2, 3});
  size_t frames = 0;
  world.filter = [&](ServerId from, ServerId to, std::string_view /*frame*/) {
    frames += from == 1 && to == 2;
    return true;
  };
  const uint64_t began = world.now;
  for (int i = 0; i < 50; ++i) world.Commit("one");
  EXPECT_LE(frames, 50 + (world.now - began) / Node::kTickMs + 1);
  EXPECT_TRUE(world.RunUntil([&] { return world[2].group().committed() == leader.committed(); },
                             Node::kTickMs + World::kStepMs));
}

TEST(RaftGroup, AMemberThatIsNotEligibleDoesNotLead) {
  World world(3);
  Group& first = world.FoundAndElect({1, 2, 3});
  world[2].group().SetEligible(false);
  world.Run(300);
  first.SetEligible(false);
  EXPECT_TRUE(world.RunUntil([&] { return world[3].group().is_leader(); }, 200));
  world[3].group().HandOver(MemberOf(2, 1));
  world.Run(2000);
  EXPECT_EQ(world.Leader(), &world[3]);
  world[3].Stop();
  world.Run(5000);
  EXPECT_EQ(world.Leader(), nullptr);
  first.SetEligible(true);
  EXPECT_TRUE(world.Commit("one"));
}

TEST(RaftGroup, ALaggingMemberNeedsACopyOnlyBeyondTheLimit) {
  for (const size_t entries : {5U, 50U}) {
    World world(3, 1, {.group_kept_bytes = 10'000});
    world.FoundAndElect({1, 2, 3});
    world[3].Stop();
    for (size_t i = 0; i < entries; ++i) world.Commit(std::string(1000, 'x'));
    world[3].Start();
    EXPECT_SOON(world, world.HasConverged());
    EXPECT_EQ(world[3].replicas[kGroup].copies, entries / 50);
    EXPECT_FALSE(world[3].group().needs_copy());
    EXPECT_EQ(world.violation, "");
  }
}

TEST(RaftGroup, TheLimitSparesAMemberThatTheMajorityIsAboutToNeed) {
  World world(3, 1, {.group_kept_bytes = 10'000});
  world.FoundAndElect({1, 2, 3});
  world[1].node->SetPaused({2});
  world[3].Stop();
  for (size_t i = 0; i < 50; ++i) world.Commit(std::string(1000, 'x'));
  world[3].Start();
  EXPECT_SOON(world, world.HasConverged());
  EXPECT_EQ(world[3].replicas[kGroup].copies, 0U);
}

TEST(RaftGroup, EntriesLeaveMemoryWhenAllHaveThem) {
  World world(3);
  world.FoundAndElect({1, 2, 3});
  world[1].applies = world[2].applies = false;
  world[1].group().Retain(2);
  world[1].group().Propose("one");
  EXPECT_SOON(world, world[2].group().has_next());
  const std::weak_ptr<const Entry> of_leader = world[1].group().Next();
  const std::weak_ptr<const Entry> of_follower = world[2].group().Next();
  world.Run(500);
  EXPECT_TRUE(of_follower.expired());
  EXPECT_FALSE(of_leader.expired());
  world[1].group().Retain(0);
  EXPECT_TRUE(of_leader.expired());
}

TEST(RaftGroup, AMemberWhoseOwnerAppliesNothingStopsTakingEntries) {
  World world(3, 1, {.backlog_bytes = 10'000});
  Group& leader = world.FoundAndElect({1, 2, 3});
  world[3].applies = false;
  for (int i = 0; i < 50; ++i) world.Commit(std::string(1000, 'x'));
  EXPECT_LT(world[3].group().last_index(), 16U);
  world[3].applies = true;
  EXPECT_SOON(world, world[3].group().applied().index == leader.last_index());
}

TEST(RaftGroup, ARepairSkipsEntriesInsideTheLog) {
  World world(4);
  world.FoundAndElect({1, 2, 3});
  world[3].applies = false;
  world.Change(Change::kAddLearner, MemberOf(4, 1));
  const State copy = world[1].replicas[kGroup].state();
  world.Commit("behind the copy");
  Group& group = world[3].group();
  EXPECT_SOON(world, group.last_index() == world[1].group().last_index());
  world[3].replicas[kGroup].hash = copy.hash;
  group.Install(copy.position);
  EXPECT_EQ(group.applied().members.learners.size(), 1U);
  EXPECT_EQ(group.last_index(), copy.position.index + 1);
  EXPECT_EQ(group.leader(), MemberOf(1, 1));
  world[3].applies = true;
  EXPECT_SOON(world, world.HasConverged());
  EXPECT_EQ(world.violation, "");
}

TEST(RaftGroup, AStoreFromAnOldCopyRetiresItsMember) {
  World world(3);
  world.FoundAndElect({1, 2, 3});
  store::SimulatedDisk old(1);
  old.CopyFiles(world[3].disk.files);
  world.Commit("one");
  world.Run(100);
  world[3].Stop();
  world[3].disk.files.CopyFiles(old);
  world[3].Start();
  EXPECT_SOON(world, !world[3].group().failure().empty());
  EXPECT_EQ(world[3].group().leader(), 0U);
}

TEST(RaftGroup, AFailingDiskConfirmsNothingUntilItWorks) {
  World world(3);
  world.FoundAndElect({1, 2, 3});
  world[3].Stop();
  world[2].disk.files.FailAfter(0);
  const uint64_t index = world[1].group().Propose("one");
  world.Run(5000);
  EXPECT_EQ(world[2].node->disk_failure(), "simulated fault");
  EXPECT_LT(world[2].node->counters().writes, 10U);
  EXPECT_LT(world[1].group().committed(), index);
  world[2].disk.files.Heal();
  EXPECT_SOON(world, world[1].group().committed() == index);
  EXPECT_EQ(world[2].node->disk_failure(), "");
  EXPECT_EQ(world.violation, "");
}

}  // namespace
}  // namespace martlet::raft
