#include <algorithm>

#include <gtest/gtest.h>

#include "world.h"

namespace martlet::raft {
namespace {

class RaftRest : public testing::Test {
 protected:
  RaftRest() : leader_(world_.FoundAndElect({1, 2, 3})) { EXPECT_TRUE(AwaitRest()); }
  ~RaftRest() override { EXPECT_EQ(world_.violation, ""); }

  bool AwaitRest() {
    return world_.RunUntil([&] {
      return std::ranges::all_of(world_.servers, [](const auto& it) {
        return !it.second->runs() || it.second->replicas.empty() || it.second->group().rests();
      });
    });
  }
  bool AwaitAnotherLeader() {
    return world_.RunUntil([&] { return world_.Leader() != nullptr && world_.Leader()->id != 1; },
                           2500);
  }

  World world_{3};
  Group& leader_;
};

TEST_F(RaftRest, OnlyEmptyFramesAreSent) {
  size_t frames = 0;
  world_.filter = [&](ServerId /*from*/, ServerId /*to*/, std::string_view frame) {
    EXPECT_EQ(frame.size(), FrameHead::kBytes);
    return ++frames > 0;
  };
  world_.Run(10'000);
  EXPECT_EQ(frames, 6U * 50);
  EXPECT_TRUE(leader_.is_leader());
  for (const Group::Peer& peer : leader_.Peers()) EXPECT_LE(peer.silent_ms, 200U);
}

TEST_F(RaftRest, AProposalAndAReadNeedNoTick) {
  const uint64_t index = leader_.Propose("one");
  EXPECT_TRUE(world_.RunUntil([&] { return leader_.committed() == index; }, 50));
  EXPECT_TRUE(AwaitRest());
  const uint64_t round = leader_.BeginRead();
  EXPECT_TRUE(world_.RunUntil([&] { return leader_.confirmed_read() == round; }, 50));
}

TEST_F(RaftRest, ItRestsWithoutAServerThatIsDown) {
  world_[3].Stop();
  world_.Commit("one");
  world_.Run(10'000);
  EXPECT_TRUE(leader_.rests());
  EXPECT_NEAR(static_cast<double>(leader_.Peers().back().silent_ms), 10'000, 300);
  world_[3].Start();
  EXPECT_TRUE(world_.RunUntil([&] { return world_.HasConverged(); }, 1000));
}

TEST_F(RaftRest, ALeaderThatIsCutOffStepsDown) {
  world_.Isolate(1);
  EXPECT_TRUE(world_.RunUntil([&] { return !leader_.is_leader(); }, 3000));
}

TEST_F(RaftRest, AQuickRestartOfTheLeaderIsNoticed) {
  world_[1].Stop();
  world_[1].Start();
  world_[1].group().SetEligible(false);
  EXPECT_TRUE(AwaitAnotherLeader());
}

TEST_F(RaftRest, ALeaderThatIsClosedSaysSo) {
  world_[1].Forget(kGroup);
  EXPECT_TRUE(AwaitAnotherLeader());
}

TEST_F(RaftRest, ItShowsIfThatIsLost) {
  world_.Isolate(1);
  world_[1].Forget(kGroup);
  world_.Step();
  world_.cuts.clear();
  EXPECT_TRUE(AwaitAnotherLeader());
}

TEST_F(RaftRest, AMemberThatIsClosedFallsSilentThoughItsServerDoesNot) {
  world_[3].Forget(kGroup);
  world_.Run(5000);
  EXPECT_LE(world_[1].node->SilentMs(3), 200U);
  EXPECT_NEAR(static_cast<double>(leader_.Peers().back().silent_ms), 5000, 300);
}

// The leader's frames wait behind a long one, whose bytes keep arriving.
class RaftCongestion : public RaftRest {
 protected:
  void Congest(uint64_t ms) {
    world_.cuts = {{1, 2}, {1, 3}};
    for (const uint64_t end = world_.now + ms; world_.now < end; world_.Run(100)) {
      for (const ServerId follower : {2U, 3U}) {
        world_[1].node->OnCongested(follower);
        world_[follower].node->OnCongested(1);
      }
    }
  }
};

TEST_F(RaftCongestion, ASlowTransferDeposesNobody) {
  world_.Commit("wakes all");
  const uint64_t term = leader_.term();
  const uint64_t index = leader_.Propose("long");
  Congest(5000);
  world_.cuts.clear();
  EXPECT_TRUE(world_.RunUntil([&] { return leader_.committed() == index; }, 1000));
  EXPECT_TRUE(leader_.is_leader());
  EXPECT_EQ(leader_.term(), term);
}

TEST_F(RaftCongestion, ALeaderThatDiesMeanwhileIsReplacedAsSoonAsEver) {
  world_.Commit("wakes all");
  Congest(1000);
  world_[1].Stop();
  EXPECT_TRUE(AwaitAnotherLeader());
}

TEST_F(RaftCongestion, ItDoesNotExcuseSilenceForEver) {
  world_.Commit("wakes all");
  Congest(30'000);
  EXPECT_FALSE(leader_.is_leader());
}

}  // namespace
}  // namespace martlet::raft
