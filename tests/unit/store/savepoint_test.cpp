// A log that writes up to a savepoint, while later changes stay in memory.
#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>

#include <gtest/gtest.h>

#include "base/random.h"
#include "fresh_seeds.h"
#include "rounds.h"
#include "simulated_disk.h"
#include "store/block_image.h"
#include "store/message_log.h"

namespace martlet::store {
namespace {

using BodiesBySequence = std::map<uint64_t, std::string>;

std::unique_ptr<MessageLog> SmallBlocksOn(Disk& disk) {
  return std::make_unique<MessageLog>(std::make_unique<BlockFiles>(disk, "d", 7, 1024), 1);
}

BodiesBySequence BodiesOf(const MessageLog& log) {
  BodiesBySequence bodies;
  const SubjectFilter all;
  for (uint64_t at = log.Next(all, 1); at != 0; at = log.Next(all, at + 1)) {
    StoredMessage message;
    bodies[at] = log.Read(at, message) ? message.body : "unreadable";
  }
  return bodies;
}

BodiesBySequence BodiesInFiles(const SimulatedDisk& disk) {
  SimulatedDisk copy(1);
  copy.MakeDirectory("d");
  copy.CopyFiles(disk);
  const std::unique_ptr<MessageLog> log = SmallBlocksOn(copy);
  EXPECT_EQ(log->Load().damaged_bytes, 0);
  return BodiesOf(*log);
}

TEST(Savepoint, TheFilesHaveTheLogAsItWasThen) {
  uint64_t partial_commits = 0;
  uint64_t whole_commits = 0;
  for (const uint64_t seed : TestSeeds(Rounds(30U))) {
    base::Random random(seed);
    SimulatedDisk disk(seed);
    disk.MakeDirectory("d");
    const std::unique_ptr<MessageLog> log = SmallBlocksOn(disk);
    log->Load();
    BodiesBySequence now;
    const auto change = [&] {
      for (uint32_t left = random.Below(12); left > 0; --left) {
        const std::string body(random.Below(random.Below(20) == 0 ? 2000 : 100), 'x');
        now[log->Append("a", "", body, 1)] = body;
        const uint64_t victim = 1 + random.Below(static_cast<uint32_t>(now.rbegin()->first));
        if (random.Below(2) == 0 && log->Remove(victim)) now.erase(victim);
      }
    };
    for (int round = 0; round < 30; ++round) {
      change();
      const LogSavepoint savepoint = log->TakeSavepoint();
      const BodiesBySequence then = BodiesOf(*log);
      change();
      const bool is_partial = log->CanCommitUpTo(savepoint);
      ++(is_partial ? partial_commits : whole_commits);
      ASSERT_TRUE(is_partial ? log->CommitUpTo(savepoint) : log->Commit(false));
      EXPECT_FALSE(log->CanCommitUpTo(savepoint));
      ASSERT_EQ(BodiesInFiles(disk), is_partial ? then : now) << seed << " " << round;
      ASSERT_EQ(BodiesOf(*log), now) << seed << " " << round;
    }
  }
  EXPECT_GT(partial_commits, whole_commits);
  EXPECT_GT(whole_commits, 0);
}

TEST(Savepoint, DroppedBlocksWaitForASyncAndNeverComeBack) {
  uint64_t with_retired = 0;
  for (const uint64_t seed : TestSeeds(Rounds(30U))) {
    base::Random random(seed);
    SimulatedDisk disk(seed);
    const std::unique_ptr<MessageLog> log = SmallBlocksOn(disk);
    log->Load();
    log->set_keeps_dropped(true);
    const auto change = [&] {
      for (uint32_t left = random.Below(8); left > 0; --left) {
        log->Append("a", "", std::string(100, 'x'), 1);
        if (log->state().messages > 3) log->Remove(log->state().first_sequence);
      }
    };
    for (int round = 0; round < 9; ++round) {
      // Three rounds fill fewer than the 16 blocks after which a log syncs by itself.
      ASSERT_TRUE(round % 3 != 0 || log->Commit(true));
      change();
      const LogSavepoint savepoint = log->TakeSavepoint();
      const BodiesBySequence then = BodiesOf(*log);
      change();
      const bool is_partial = log->CanCommitUpTo(savepoint);
      ASSERT_NE(is_partial, log->IsOvertaken(savepoint)) << seed;
      const int64_t syncs = disk.syncs();
      ASSERT_TRUE(is_partial ? log->CommitUpTo(savepoint) : log->Commit(false));
      ASSERT_EQ(disk.syncs(), syncs) << seed;
      const BodiesBySequence committed = is_partial ? then : BodiesOf(*log);
      with_retired += BodiesInFiles(disk) != committed;
      change();  // which a reload undoes
      ASSERT_TRUE(log->RemoveRetired());
      ASSERT_EQ(BodiesInFiles(disk), committed) << seed << " " << round;
    }
    ASSERT_TRUE(log->Commit(true));
    EXPECT_LE(std::ranges::count_if(disk.Files(), [](auto& it) { return it.ends_with(".log"); }),
              2);
  }
  EXPECT_GT(with_retired, 0U);
}

TEST(Savepoint, AnOfferedFileBecomesABlockOnlyIfItHasTheSameMessages) {
  for (const char* const body : {"same", "else"}) {
    SimulatedDisk disk(1);
    const std::unique_ptr<MessageLog> log = SmallBlocksOn(disk);
    log->Load();
    std::string bytes;
    BlockImage image(log->seed(), bytes);
    image.Add({.sequence = 1, .time_ns = 5, .subject = "a", .headers = {}, .body = "same"});
    ASSERT_TRUE(disk.Open("payload", Disk::Mode::kNew)->Write(0, bytes));
    log->Append("a", "", body, 5);
    log->OfferFile(1, "payload", image.fingerprint());
    ASSERT_TRUE(log->Commit(true));
    EXPECT_EQ(disk.written(), (body[0] == 's' ? 1 : 2) * bytes.size());
    EXPECT_EQ(BodiesInFiles(disk), (BodiesBySequence{{1, body}}));
  }
}

TEST(Savepoint, NoOfferedFileBringsWhatLiesBehindIt) {
  SimulatedDisk disk(1);
  const std::unique_ptr<MessageLog> log = SmallBlocksOn(disk);
  log->Load();
  std::string bytes;
  BlockImage image(log->seed(), bytes);
  LogSavepoint savepoint;
  for (const uint64_t sequence : {1, 2}) {
    savepoint = log->TakeSavepoint();
    image.Add({.sequence = sequence, .time_ns = 5, .subject = "a", .headers = {}, .body = "x"});
    log->Append("a", "", "x", 5);
  }
  ASSERT_TRUE(disk.Open("payload", Disk::Mode::kNew)->Write(0, bytes));
  log->OfferFile(1, "payload", image.fingerprint());
  ASSERT_TRUE(log->CommitUpTo(savepoint));
  EXPECT_EQ(BodiesInFiles(disk), (BodiesBySequence{{1, "x"}}));
}

TEST(Savepoint, AReloadedLogSyncsWhatTheOldOneHasOnlyWritten) {
  SimulatedDisk disk(1);
  disk.MakeDirectory("d");
  ASSERT_TRUE(disk.SyncDirectory("."));
  std::unique_ptr<MessageLog> before = SmallBlocksOn(disk);
  before->Load();
  for (int i = 0; i < 6; ++i) before->Append("a", "", std::string(1100, 'x'), 1);
  const BodiesBySequence bodies = BodiesOf(*before);
  ASSERT_TRUE(before->CommitUpTo(before->TakeSavepoint()));
  const std::unique_ptr<MessageLog> log = SmallBlocksOn(disk);
  log->InheritUnsynced(*before);
  before.reset();
  log->Load();
  ASSERT_TRUE(log->Commit(true));
  disk.Crash([] { return false; });
  EXPECT_EQ(BodiesInFiles(disk), bodies);
}

TEST(Savepoint, AFailedSyncLosesNoEarlierWrite) {
  SimulatedDisk disk(1);
  disk.MakeDirectory("d");
  ASSERT_TRUE(disk.SyncDirectory("."));
  const std::unique_ptr<MessageLog> log = SmallBlocksOn(disk);
  log->Load();
  for (int i = 0; i < 3; ++i) log->Append("a", "", std::string(1100, 'x'), 1);
  const BodiesBySequence bodies = BodiesOf(*log);
  ASSERT_TRUE(log->Commit(false));
  disk.FailOnceAfter(0);
  ASSERT_FALSE(log->Commit(true));
  ASSERT_TRUE(log->Commit(true));
  disk.Crash([] { return false; });
  EXPECT_EQ(BodiesInFiles(disk), bodies);
}

TEST(Savepoint, AFailedWriteIsRepeatedByTheNextCommit) {
  SimulatedDisk disk(1);
  disk.MakeDirectory("d");
  const std::unique_ptr<MessageLog> log = SmallBlocksOn(disk);
  log->Load();
  for (int i = 0; i < 3; ++i) log->Append("a", "", std::string(600, 'x'), 1);
  const LogSavepoint savepoint = log->TakeSavepoint();
  log->Remove(2);
  disk.FailAfter(2);
  EXPECT_FALSE(log->CommitUpTo(savepoint));
  EXPECT_EQ(log->committed(), 0);
  disk.Heal();
  ASSERT_TRUE(log->Commit(true));
  disk.Crash();
  EXPECT_EQ(BodiesInFiles(disk), BodiesOf(*log));
}

}  // namespace
}  // namespace martlet::store
