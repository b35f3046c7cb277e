// Entries that all voters hold before they are synced: docs/internals/held-entries.md.
#include <algorithm>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "raft/cache_record.h"
#include "raft/held_log.h"
#include "raft/shard_logs.h"
#include "store/store_format.h"
#include "world.h"

namespace martlet::raft {
namespace {

// Server 1 leads, and all have begun to hold.
class HoldingWorld : public World {
 public:
  explicit HoldingWorld(const std::vector<ServerId>& voters = {1, 2, 3}, const Tuning& limits = {})
      : World(voters.size(), 1, limits) {
    for (const auto& [id, server] : servers) server->holds = true;
    FoundAndElect(voters);
    for (int i = 0; i < 3; ++i) Commit("synced");
    Run(200);
  }

  Group& first() { return (*this)[1].group(); }

  /// No disk syncs any more. Returns the index of the entry; 0: it was not held by all.
  uint64_t Hold(const std::string& data) {
    for (const auto& [id, server] : servers) server->disk_hangs = true;
    const uint64_t index = first().Propose(data, true);
    return RunUntil([&] { return first().holding.by_all() >= index; }, 200) ? index : 0;
  }

  void Restart(const std::vector<ServerId>& killed, const std::vector<ServerId>& without_power) {
    for (const auto& [id, server] : servers) server->disk_hangs = false;
    for (const ServerId id : killed) (*this)[id].Stop(false);
    for (const ServerId id : without_power) CutPower((*this)[id]);
    for (const auto& [id, server] : servers) {
      if (server->node == nullptr) {
        ASSERT_TRUE(server->Start());
      }
    }
  }

  /// The data of the entries that the next leader commits behind the applied ones, before its own.
  std::vector<std::string> Outcome() {
    for (const auto& [id, server] : servers) server->applies = false;
    EXPECT_TRUE(RunUntil([&] {
      return Leader() != nullptr && Leader()->group().committed() == Leader()->group().last_index();
    }));
    std::vector<std::string> found;
    for (Server* const leader = Leader(); leader != nullptr && leader->group().has_next();) {
      const std::string data = leader->group().Next()->data;
      if (!data.empty() && data != "synced") found.push_back(data);
    }
    return found;
  }

 private:
  // A crash keeps unsynced pages at random.
  static void CutPower(Server& server) {
    server.Stop();
    server.disk.Remove("raft/held.a");
    server.disk.Remove("raft/held.b");
  }
};

using Texts = std::vector<std::string>;

TEST(RaftHolding, AllHoldAnEntryThatNobodyHasSynced) {
  HoldingWorld world;
  const uint64_t index = world.Hold("held");
  EXPECT_GT(index, world.first().committed());
  for (const auto& [id, server] : world.servers) server->disk_hangs = false;
  EXPECT_TRUE(world.RunUntil([&] { return world.first().committed() == index; }, 200));
  EXPECT_EQ(world.violation, "");
}

TEST(RaftHolding, NothingIsHeldByAllWithoutOneVoter) {
  HoldingWorld away;
  away.Isolate(3);
  EXPECT_EQ(away.Hold("held"), 0U);
  HoldingWorld unwilling;
  unwilling[3].group().holding.Allow(false);
  EXPECT_EQ(unwilling.Hold("held"), 0U);
}

TEST(RaftHolding, NothingIsHeldByAllWhileMembersChange) {
  HoldingWorld world;
  ASSERT_NE(world.Hold("before"), 0U);
  ASSERT_TRUE(world.first().Propose(Change::kRemove, MemberOf(3, 1)));
  EXPECT_EQ(world.Hold("behind"), 0U);
}

TEST(RaftHolding, AKillOfAllLosesNothingAndLeavesNoMark) {
  for (const std::vector<ServerId>& all : {std::vector<ServerId>{1}, {1, 2, 3}}) {
    HoldingWorld world(all);
    ASSERT_NE(world.Hold("one"), 0U);
    ASSERT_NE(world.Hold("two"), 0U);
    world.Restart(all, {});
    EXPECT_EQ(world.Outcome(), (Texts{"one", "two"}));
  }
}

TEST(RaftHolding, APowerCutOfAMinorityLosesNothingAndLeavesNoMark) {
  for (const ServerId away : {ServerId{2}, ServerId{3}}) {
    HoldingWorld world;
    ASSERT_NE(world.Hold("held"), 0U);
    world.Isolate(away);
    world.Restart({2, 3}, {1});
    EXPECT_EQ(world.Outcome(), Texts{"held"});
  }
}

TEST(RaftHolding, AMajorityThatHoldsIsNotEnough) {
  HoldingWorld world({1, 2, 3}, {.broken = Rule::kHeldByAll});
  world.Isolate(3);
  ASSERT_NE(world.Hold("held"), 0U);
  world.Run(50);
  world.cuts.clear();
  world.Isolate(2);
  world.Restart({2, 3}, {1});
  EXPECT_EQ(world.Outcome(), Texts{});
}

TEST(RaftHolding, ALeaderMarksWhatAMajorityMayHaveLost) {
  HoldingWorld world;
  ASSERT_NE(world.Hold("held"), 0U);
  world.Isolate(3);
  world.Restart({3}, {1, 2});
  EXPECT_EQ(world.Outcome(), Texts{kLossMark});
}

TEST(RaftHolding, ADoubtOutlastsACleanStopAndEndsWithTheNextTerm) {
  HoldingWorld world({1});
  ASSERT_NE(world.Hold("held"), 0U);
  world[1].Stop();
  ASSERT_TRUE(world[1].disk.Remove("raft/held.a"));
  ASSERT_TRUE(EndHolding(world[1].disk, 1));
  EXPECT_EQ(store::HasHeldFormat(world[1].disk), false);
  ASSERT_TRUE(world[1].Start());
  EXPECT_EQ(world.Outcome(), Texts{kLossMark});
  world.Restart({1}, {});
  EXPECT_EQ(world.Outcome(), Texts{kLossMark});  // the same one, applied again
}

TEST(RaftHolding, ACleanStopSyncsWhatWasHeld) {
  HoldingWorld world({1});
  ASSERT_NE(world.Hold("held"), 0U);
  world[1].Stop(false);
  EXPECT_EQ(store::HasHeldFormat(world[1].disk), true);
  ASSERT_TRUE(EndHolding(world[1].disk, 1));
  EXPECT_EQ(store::HasHeldFormat(world[1].disk), false);
  world.Restart({}, {1});
  EXPECT_EQ(world.Outcome(), Texts{"held"});
}

TEST(RaftHolding, AMissingRecordOfTheCacheCountsAsALoss) {
  HoldingWorld world({1});
  ASSERT_NE(world.Hold("held"), 0U);
  world[1].Stop(false);
  ASSERT_TRUE(world[1].disk.Remove("raft/cache.a") && world[1].disk.Remove("raft/cache.b"));
  ASSERT_TRUE(world[1].Start());
  EXPECT_EQ(world.Outcome(), (Texts{"held", kLossMark}));
}

// An append can end before the first entry of its leader.
TEST(RaftHolding, AMemberThatLosesAMarkKeepsTheDoubt) {
  HoldingWorld world;
  world.Isolate(3);
  const uint64_t last = world[3].group().last_index();
  const uint64_t term = world[3].group().term();
  const auto append = [&](uint64_t of_leader, const Entry& entry) {
    Message message{kGroup,
                    {.from = MemberOf(2, 1),
                     .to = MemberOf(3, 1),
                     .term = of_leader,
                     .index = last,
                     .log_term = term,
                     .count = 1,
                     .kind = MessageKind::kAppend}};
    message.entries = {std::make_shared<const Entry>(entry)};
    std::string frame(FrameHead::kBytes, '\0');
    AppendMessage(message, frame);
    FinishFrame({kCluster, 2, 3, of_leader, 1}, frame);
    world[3].node->OnFrame(frame);
    world.Run(50);
  };
  append(term + 1, {last + 1, term + 1, Entry::Kind::kData, kLossMark});
  append(term + 2, {last + 1, term, Entry::Kind::kData, "older"});
  ASSERT_EQ(world[3].group().last_term(), term);
  EXPECT_EQ(CacheRecord::Load(world[3].disk).value().DoubtOf(kGroup, MemberOf(3, 1)),
            (Doubt{term + 1, last + 1}));
}

TEST(RaftHolding, ASyncIsPutOffOnlyWhileNothingWaitsForIt) {
  HoldingWorld world;
  const auto writes = [&] { return world[2].node->counters().writes; };
  const uint64_t before = writes();
  for (int i = 0; i < 50; ++i) {
    world.first().Propose("put off", true);
    world.Step();
  }
  EXPECT_LE(writes() - before, 6U);  // one in each tick, since this world has no timer for it
  for (int i = 0; i < 10; ++i) {
    const uint64_t index = world.first().Propose("awaited later", true);
    world.first().holding.Hurry();
    EXPECT_TRUE(
        world.RunUntil([&] { return world.first().committed() == index; }, 4 * World::kStepMs));
  }
}

TEST(RaftHolding, AnErasureTakesTheFilesOfHeldEntries) {
  HoldingWorld world;
  ASSERT_FALSE(world[2].disk.IsMissing("raft/held.a"));
  world[2].group().DrainLog();
  world.Run(500);
  EXPECT_FALSE(world[2].group().drains_log());
  EXPECT_TRUE(world[2].disk.IsMissing("raft/held.a") && world[2].disk.IsMissing("raft/held.b"));
}

TEST(RaftHolding, ARecordOnlyContinuesALogOfItsTerm) {
  const auto entry = [](uint64_t index) { return std::make_shared<const Entry>(Entry{index, 3}); };
  const LogRecord record = {
      .term = 3, .after = 5, .after_term = 3, .entries = {entry(6), entry(7)}};
  const auto last_after = [&](uint64_t term, uint64_t last, uint64_t last_term) {
    MemberLog log{.term = term};
    log.entries.Reset(last, last_term);
    HeldLog::Continue(log, record);
    return log.entries.last();
  };
  EXPECT_EQ(last_after(3, 5, 3), 7U);
  EXPECT_EQ(last_after(3, 6, 3), 7U);
  EXPECT_EQ(last_after(3, 9, 3), 9U);
  EXPECT_EQ(last_after(3, 4, 3), 4U);
  EXPECT_EQ(last_after(3, 5, 2), 5U);
  EXPECT_EQ(last_after(4, 5, 3), 5U);
}

}  // namespace
}  // namespace martlet::raft
