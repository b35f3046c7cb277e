#include <gtest/gtest.h>

#include "raft/log_batch.h"
#include "store/cipher.h"
#include "world.h"

namespace martlet::raft {
namespace {

constexpr Tuning kSmallLog{.segment_bytes = 32 << 10, .log_bytes = 128 << 10};

void CommitSome(World& world, int count, GroupId group = kGroup) {
  for (int i = 0; i < count; ++i) ASSERT_TRUE(world.Commit("entry " + std::to_string(i), group));
}

std::string Contents(Server& server, const std::string& path) {
  std::string text;
  EXPECT_TRUE(server.disk.files.ReadIfPresent(path, SIZE_MAX / 2, text));
  return text;
}

void ZeroPage(Server& server, const std::string& path, size_t page) {
  const auto file = server.disk.files.Open(path, store::Disk::Mode::kExisting);
  ASSERT_TRUE(file->WriteDurably(page * store::kPageBytes, std::string(store::kPageBytes, '\0')));
}

size_t LastPage(Server& server, const std::string& path) {
  return Contents(server, path).find_last_not_of('\0') / store::kPageBytes;
}

// Restarts server 1, whose groups must then apply what they had before.
void ExpectAllAfterRestart(World& world) {
  std::map<GroupId, uint64_t> before;
  for (const auto& [id, replica] : world[1].replicas) before[id] = world.histories[id].committed;
  world[1].Stop();
  ASSERT_TRUE(world[1].Start());
  world.Run(100);
  for (const auto& [id, index] : before) EXPECT_GT(world[1].group(id).applied().index, index);
  EXPECT_EQ(world.violation, "");
}

TEST(RaftLog, OneWriteServesAllGroups) {
  World world(1);
  for (GroupId id = 1; id <= 50; ++id) world.FoundAndElect({1}, id);
  const int64_t syncs = world[1].disk.files.syncs();
  for (GroupId id = 1; id <= 50; ++id) world[1].group(id).Propose("one");
  world.Run(50);
  EXPECT_EQ(world[1].disk.files.syncs(), syncs + 1);
  ExpectAllAfterRestart(world);
}

TEST(RaftLog, ATornLastBatchIsIgnored) {
  World world(1);
  world.FoundAndElect({1});
  CommitSome(world, 3);
  world[1].Stop();
  ZeroPage(world[1], "raft/1.log", LastPage(world[1], "raft/1.log"));
  ASSERT_TRUE(world[1].Start());
  EXPECT_EQ(world[1].group().failure(), "");
  EXPECT_EQ(world[1].group().last_index(), 4U);
}

TEST(RaftLog, DamageAnywhereElseIsNoticedAndNewMembersWork) {
  for (size_t page = 0; page < 21; ++page) {
    World world(1, 1, kSmallLog);
    world.FoundAndElect({1});
    CommitSome(world, 20);
    world.Run(1500);  // an empty batch follows
    world[1].Stop();
    ZeroPage(world[1], "raft/" + std::to_string(1 + page / 8) + ".log", page % 8);
    world.may_fail.insert(MemberOf(1, 1));
    ASSERT_TRUE(world[1].Start());
    EXPECT_EQ(world[1].group().failure(), "its log is damaged") << "page " << page;

    world.FoundAndElect({1}, 2);
    world[1].Stop();
    ASSERT_TRUE(world[1].Start());
    EXPECT_NE(world[1].group().failure(), "");
    EXPECT_FALSE(world[1].disk.IsMissing("raft/1.log"));
    world[1].Forget(kGroup);
    CommitSome(world, 1, 2);
    EXPECT_TRUE(world[1].disk.IsMissing("raft/1.log"));
    ExpectAllAfterRestart(world);
  }
}

TEST(RaftLog, AMissingFileIsNoticed) {
  const std::vector<std::vector<std::string>> cases{
      {"1.log"}, {"2.log"}, {"3.log"}, {"state.a", "state.b"}};
  for (const auto& names : cases) {
    World world(1, 1, kSmallLog);
    world.FoundAndElect({1});
    CommitSome(world, 20);
    world[1].Stop();
    for (const std::string& name : names) world[1].disk.Remove("raft/" + name);
    ASSERT_TRUE(world[1].Start());
    EXPECT_EQ(world[1].group().failure(), "its log is damaged") << names.front();
    world.Found({1}, 2);
    EXPECT_TRUE(world.Commit("one", 2));
  }
}

TEST(RaftLog, AnEmptiedFileIsNoticedAfterEachWrite) {
  for (int entries = 0; entries < 20; ++entries) {
    World world(1, 1, kSmallLog);
    world.FoundAndElect({1});
    CommitSome(world, entries);
    world[1].Stop();
    int newest = 1;
    while (!world[1].disk.IsMissing("raft/" + std::to_string(newest + 1) + ".log")) ++newest;
    world[1].disk.files.Truncate("raft/" + std::to_string(newest) + ".log", 0);
    ASSERT_TRUE(world[1].Start());
    EXPECT_EQ(world[1].group().failure(), "its log is damaged") << entries << " entries";
  }
}

TEST(RaftLog, ALogAtRestCannotBeCutUnnoticed) {
  for (size_t page = 0; page < 6; ++page) {
    World world(1);
    world.FoundAndElect({1});
    CommitSome(world, 5);
    world.Run(1500);
    world[1].Stop();
    world[1].disk.files.Truncate("raft/1.log", page * store::kPageBytes);
    ASSERT_TRUE(world[1].Start());
    EXPECT_EQ(world[1].group().failure(), "its log is damaged") << "page " << page;
  }
}

TEST(RaftLog, ACleanStopRecordsTheEnd) {
  World world(1);
  world.FoundAndElect({1});
  CommitSome(world, 5);
  world[1].disk_ms = 0;
  world[1].node->SealLog();
  world[1].Stop();
  world[1].disk.files.Truncate("raft/1.log", 3 * store::kPageBytes);
  ASSERT_TRUE(world[1].Start());
  EXPECT_EQ(world[1].group().failure(), "its log is damaged");
}

TEST(RaftLog, AStateFromBeforeTheLastSegmentIsNoticed) {
  World world(1, 1, kSmallLog);
  world.FoundAndElect({1});
  const std::string old_state = Contents(world[1], "raft/state.a");
  CommitSome(world, 20);
  world[1].Stop();
  for (const char* path : {"raft/state.a", "raft/state.b"})
    ASSERT_TRUE(world[1].disk.files.Open(path, store::Disk::Mode::kNew)->Write(0, old_state));
  world.may_fail.insert(MemberOf(1, 1));
  ASSERT_TRUE(world[1].Start());
  EXPECT_EQ(world[1].group().failure(), "its log is damaged");
  world.FoundAndElect({1}, 2);
  world[1].Forget(kGroup);
  ExpectAllAfterRestart(world);
}

TEST(RaftLog, ADamagedRecordOfItsReachCostsNothing) {
  World world(1);
  world.FoundAndElect({1});
  world.Run(1500);
  world[1].Stop();
  for (const char* path : {"raft/reached.a", "raft/reached.b"}) world[1].disk.files.Flip(path);
  ExpectAllAfterRestart(world);
}

TEST(RaftLog, OneDamagedStateFileCostsNothing) {
  for (const char* path : {"raft/state.a", "raft/state.b"}) {
    World world(1);
    world.FoundAndElect({1});
    world[1].Stop();
    world[1].disk.files.Flip(path);
    ExpectAllAfterRestart(world);
  }
}

TEST(RaftLog, AReadErrorIsNeverTakenForAnEmptyLog) {
  for (int failing = 0;; ++failing) {
    World world(1, 1, kSmallLog);
    world[1].holds = true;
    world.FoundAndElect({1});
    CommitSome(world, 20);
    world[1].Stop(/*crash=*/false);
    // So that each file that a start reads is there.
    ASSERT_NE(world[1].disk.Open("raft/held.b", store::Disk::Mode::kNew), nullptr);
    int calls = 0;
    world[1].disk.files.set_fault([&](const std::string& /*path*/) { return calls++ == failing; });
    const bool started = world[1].Start();
    world[1].disk.files.Heal();
    EXPECT_EQ(started, calls <= failing) << "call " << failing;
    ExpectAllAfterRestart(world);
    if (calls <= failing) break;
  }
}

TEST(RaftLog, ABatchThatWasOnlyVisibleIsWrittenAgain) {
  World world(1);
  world.FoundAndElect({1});
  world[1].disk.files.FailOnceAfter(1);  // the sync, after which the pages count as clean
  world[1].group().Propose("one");
  world.Run(50);
  world[1].Stop(false);
  ASSERT_TRUE(world[1].Start());
  CommitSome(world, 1);
  ExpectAllAfterRestart(world);
}

TEST(RaftLog, ItIsEncryptedWithTheKeyOfTheDisk) {
  World world(1);
  const auto use_key = [&](unsigned char key) {
    world[1].disk.set_cipher(store::Cipher::Create({key}, store::Algorithm::kChaCha20Poly1305));
  };
  use_key(1);
  world.FoundAndElect({1});
  world.Commit("a secret");
  for (const std::string& path : world[1].disk.files.Files()) {
    EXPECT_EQ(Contents(world[1], path).find("secret"), std::string::npos);
  }
  world[1].Stop();
  use_key(2);
  EXPECT_FALSE(world[1].Start());
  world[1].disk.set_cipher(nullptr);
  EXPECT_FALSE(world[1].Start());
  use_key(1);
  ExpectAllAfterRestart(world);
}

TEST(RaftLog, ALongLogAsksForCheckpointsAndShrinks) {
  World world(1, 1, kSmallLog);
  world.FoundAndElect({1});
  world[1].saves_on_request = false;
  CommitSome(world, 20);
  world.Run(200);
  EXPECT_FALSE(world[1].group().wants_checkpoint());
  CommitSome(world, 30);
  world.Run(200);
  EXPECT_TRUE(world[1].group().wants_checkpoint());
  world[1].replicas[kGroup].Save();
  EXPECT_FALSE(world[1].group().wants_checkpoint());
  world.Run(300);
  EXPECT_LE(world[1].disk.files.bytes(), 3 * kSmallLog.segment_bytes);
  ExpectAllAfterRestart(world);
}

TEST(RaftLog, VotesAndUnappliedEntriesMoveForward) {
  World world(3, 1, kSmallLog);
  world.FoundAndElect({1});
  Group& cut_off = world.FoundAndElect({1, 2, 3}, 2);
  world.FoundAndElect({1}, 3);
  world.Commit("of a closed member", 3);
  Replica& closed = world[1].replicas[3];
  world[1].group(3).Retain(1);
  closed.Save();
  world[1].applies = false;
  world[1].group(3).Propose("not applied");
  world.Run(50);
  world[1].node->Close(*std::exchange(closed.group, nullptr), false);
  world[1].applies = true;
  world.Isolate(1);
  const uint64_t uncommitted = cut_off.Propose("not committed");
  CommitSome(world, 300);
  EXPECT_LE(world[1].disk.files.bytes(), 2 * kSmallLog.log_bytes);
  world[1].Stop();
  ASSERT_TRUE(world[1].Start());
  EXPECT_EQ(world[1].group(2).last_index(), uncommitted);
  EXPECT_EQ(world[1].group(2).term(), 2U);
  EXPECT_TRUE(world.RunUntil([&] { return world[1].group(3).applied().index == 5; }));
  EXPECT_EQ(world.violation, "");
}

TEST(RaftLog, OverwritesAFreedSegmentButNotAcrossADrain) {
  const auto fill_until_reuse = [](World& world) {
    world.FoundAndElect({1});
    bool is_reused = false;
    auto& on_durable = world[1].disk.on_durable;
    const auto before = on_durable;
    on_durable = [&](const std::string& path, uint64_t offset) {
      is_reused |= offset == 0 && Contents(world[1], path).size() >= kSmallLog.segment_bytes;
      before(path, offset);
    };
    for (int i = 0; i < 200 && !is_reused; ++i) world.Commit("to be erased");
    on_durable = before;
    return is_reused;
  };
  World restarted(1, 1, kSmallLog);
  ASSERT_TRUE(fill_until_reuse(restarted));
  ExpectAllAfterRestart(restarted);

  World drained(1, 1, kSmallLog);
  ASSERT_TRUE(fill_until_reuse(drained));
  CommitSome(drained, 4);
  drained[1].group().DrainLog();
  EXPECT_TRUE(drained[1].group().drains_log());
  drained.Run(500);
  EXPECT_FALSE(drained[1].group().drains_log());
  const auto names = drained[1].disk.ReadDirectory("raft").value();
  for (const std::string& name : names)
    EXPECT_EQ(Contents(drained[1], "raft/" + name).find("erased"), std::string::npos) << name;
}

TEST(RaftLog, AnIdleServerKeepsNoLargeFiles) {
  World world(1);
  world.FoundAndElect({1});
  for (int i = 0; i < 6; ++i) world.Commit(std::string(1 << 20, 'x'));
  world.Run(12'000);
  EXPECT_LT(world[1].disk.files.bytes(), 64U << 10);
  const uint64_t writes = world[1].node->counters().writes;
  world.Run(30'000);
  EXPECT_EQ(world[1].node->counters().writes, writes);
  ExpectAllAfterRestart(world);
}

TEST(RaftLog, AStartBeyondTheLogIsNormalAndOneBeforeItIsNot) {
  World world(3, 1, kSmallLog);
  world.FoundAndElect({1, 2, 3});
  const State first = world[3].replicas[kGroup].saved;
  world[3].Stop();
  CommitSome(world, 5);
  world[3].replicas[kGroup].saved = world[1].replicas[kGroup].state();
  ASSERT_TRUE(world[3].Start());
  CommitSome(world, 1);
  EXPECT_TRUE(world.RunUntil([&] { return world.HasConverged(); }));
  EXPECT_EQ(world.violation, "");
  world[3].Stop();
  world[3].replicas[kGroup].saved = first;
  ASSERT_TRUE(world[3].Start());
  EXPECT_EQ(world[3].group().failure(), "its log does not continue its checkpoint");
}

TEST(RaftLog, AnotherMemberOfTheSameGroupStartsEmpty) {
  World world(1);
  world.FoundAndElect({1});
  world[1].replicas[kGroup].Save();
  const Replica first = world[1].replicas[kGroup];
  world[1].node->Close(*first.group, false);
  EXPECT_EQ(world[1].Create(kGroup, MemberOf(1, 2)).group->last_index(), 0U);
  world[1].Forget(kGroup);
  world[1].node->ForgetAllBut({kGroup});
  EXPECT_EQ(world[1].Create(kGroup, first.id, {1, 1}).group->failure(),
            "its log does not continue its checkpoint");
}

}  // namespace
}  // namespace martlet::raft
