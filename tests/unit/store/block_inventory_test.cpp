// Block files that are emptied, cut short or gone, and those that a commit never filled.
#include "store/block_inventory.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <gtest/gtest.h>

#include "encodings.h"
#include "paged_logs.h"
#include "simulated_disk.h"
#include "store/journal.h"
#include "store/log_cut.h"
#include "store/message_log.h"

namespace martlet::store {
namespace {

constexpr size_t kInventoryBlockBytes = 8192;
constexpr const char* kInventoryPath = "d/inventory.new";

std::vector<std::string> BlockPathsOf(SimulatedDisk& disk) {
  std::vector<std::string> paths = disk.Files();
  std::erase_if(paths, [](const std::string& path) { return !path.ends_with(".log"); });
  return paths;
}

void AppendSynced(MessageLog& log, uint64_t count, size_t body_bytes) {
  for (; count > 0; --count) {
    log.Append("a", "", std::string(body_bytes, 'x'), 1);
    ASSERT_TRUE(log.Commit(true));
  }
}

enum class FileHarm : uint8_t { kEmptied, kHalved, kCutBetweenRecords, kRemoved };

// Also: which block, in quarters of the log, and the size of a body. Small ones get no summary.
class HarmedBlock : public testing::TestWithParam<std::tuple<Encoding, FileHarm, size_t, size_t>> {
 protected:
  void Harm(const std::string& path) {
    std::string text;
    ASSERT_TRUE(disk_.ReadIfPresent(path, SIZE_MAX, text));
    const FileHarm harm = std::get<1>(GetParam());
    if (harm == FileHarm::kEmptied) disk_.Truncate(path, 0);
    if (harm == FileHarm::kHalved) disk_.Truncate(path, text.size() / 2);
    if (harm == FileHarm::kCutBetweenRecords) disk_.Truncate(path, ReadRecordBytes(text));
    if (harm == FileHarm::kRemoved) disk_.Remove(path);
  }

  SimulatedDisk disk_{1};
};

INSTANTIATE_TEST_SUITE_P(All, HarmedBlock,
                         testing::Combine(testing::Values(kPlainLog, kCompressedAesLog),
                                          testing::Values(FileHarm::kEmptied, FileHarm::kHalved,
                                                          FileHarm::kCutBetweenRecords,
                                                          FileHarm::kRemoved),
                                          testing::Values(0, 1, 4), testing::Values(1, 400)));

TEST_P(HarmedBlock, EachMessageIsKeptOrNamed) {
  const auto& [encoding, harm, quarter, body_bytes] = GetParam();
  const uint64_t count = body_bytes == 1 ? 1500 : 250;
  std::unique_ptr<MessageLog> log = encoding.Open(disk_, kInventoryBlockBytes);
  AppendSynced(*log, count, body_bytes);
  log->SaveReached();
  log.reset();
  const std::vector<std::string> paths = BlockPathsOf(disk_);
  Harm(paths[(paths.size() - 1) * quarter / 4]);
  LoadReport report;
  log = encoding.Open(disk_, kInventoryBlockBytes, &report);
  // One that the index has is reported by the read that misses it.
  for (uint64_t sequence = 1; sequence <= count; ++sequence)
    ASSERT_NE(log->Has(sequence), std::ranges::count(report.lost, sequence) == 1) << sequence;
  EXPECT_EQ(report.lost_count, report.lost.size());
  EXPECT_GT(log->Append("a", "", "", 1), count);
}

class Inventory : public testing::Test {
 protected:
  void SetUp() override { AppendSynced(*log_, 100, 400); }
  std::vector<uint64_t> LostAtStart() {
    LoadReport report;
    log_ = kPlainLog.Open(disk_, kInventoryBlockBytes, &report);
    EXPECT_FALSE(report.unreadable);
    return report.lost;
  }
  // Drops the first block and one in the middle, and takes the end off another.
  bool RemoveMany() {
    for (uint64_t sequence = 1; sequence <= 80; ++sequence) {
      if (sequence != 20 && sequence != 60) log_->Remove(sequence);
    }
    bool done = log_->Commit(true);
    for (int i = 0; done && i < 3; ++i) {
      log_->FindWaste(true);
      done = log_->Commit(true);
    }
    return done;
  }

  SimulatedDisk disk_{1};
  std::unique_ptr<MessageLog> log_ = kPlainLog.Open(disk_, kInventoryBlockBytes);
};

TEST_F(Inventory, NoCrashMakesARemovalALoss) {
  SimulatedDisk before(1);
  before.CopyFiles(disk_);
  bool is_done = false;
  for (int64_t calls = 0; !is_done; ++calls) {
    for (int round = 0; round < 4; ++round) {
      log_.reset();
      disk_.CopyFiles(before);
      ASSERT_TRUE(LostAtStart().empty());
      disk_.FailAfter(calls);
      is_done = RemoveMany() && !disk_.is_dead();
      disk_.Heal();
      disk_.Crash();
      // A torn mark in the last block may count as a message behind the last one.
      for (const uint64_t sequence : LostAtStart()) ASSERT_TRUE(sequence > 100) << calls;
    }
  }
}

TEST_F(Inventory, ACompactedBlockThatGoesIsReported) {
  ASSERT_TRUE(RemoveMany());
  disk_.Remove(BlockPathsOf(disk_)[1]);
  const std::vector<uint64_t> lost = LostAtStart();
  ASSERT_FALSE(lost.empty());
  EXPECT_EQ(lost.back(), 60U);
  EXPECT_EQ(LostAtStart(), lost);
}

TEST(CompactedBlock, NamesTheMessageThatItHasLost) {
  SimulatedDisk disk(1);
  std::unique_ptr<MessageLog> log = kPlainLog.Open(disk, kInventoryBlockBytes);
  for (int at = 1; at <= 300; ++at) log->Append("a", "", "body" + std::to_string(at) + ".", 1);
  for (uint64_t at = 1; at <= 200; ++at) {
    if (at % 50 != 1) log->Remove(at);
  }
  Settle(*log);
  log.reset();
  std::string text;
  const std::string path = BlockPathsOf(disk).front();
  ASSERT_TRUE(disk.ReadIfPresent(path, SIZE_MAX, text));
  ASSERT_EQ(text.find("body50."), text.npos);
  ASSERT_TRUE(disk.Open(path, Disk::Mode::kExisting)->Write(text.find("body51."), "x"));
  for (const std::string& index : FilesEndingIn(disk, ".sum")) disk.Remove(index);
  LoadReport report;
  log = kPlainLog.Open(disk, kInventoryBlockBytes, &report);
  EXPECT_EQ(std::ranges::count(report.lost, 51), 1);
}

TEST_F(Inventory, BlocksAreRemovedAlthoughItCannotBeWritten) {
  const size_t before = BlockPathsOf(disk_).size();
  bool has_failed = false;
  disk_.set_fault([&](const std::string& path) {
    return path == kInventoryPath && !std::exchange(has_failed, true);
  });
  ASSERT_TRUE(RemoveMany());
  EXPECT_LT(BlockPathsOf(disk_).size(), before);
  disk_.Heal();
  EXPECT_TRUE(LostAtStart().empty());
}

TEST_F(Inventory, AStoreWithoutItGetsItAtTheStart) {
  disk_.Remove(kInventoryPath);
  EXPECT_TRUE(LostAtStart().empty());
  disk_.Remove(BlockPathsOf(disk_).front());
  const std::vector<uint64_t> lost = LostAtStart();
  ASSERT_FALSE(lost.empty());
  EXPECT_EQ(lost.front(), 1U);
}

TEST_F(Inventory, DamageToItReportsNoLoss) {
  ASSERT_TRUE(RemoveMany());
  SimulatedDisk before(1);
  before.CopyFiles(disk_);
  for (int round = 0; round < 50; ++round) {
    log_.reset();
    disk_.CopyFiles(before);
    disk_.Flip(kInventoryPath);
    ASSERT_TRUE(LostAtStart().empty());
  }
}

TEST(InventoryOfAReplica, AnOldRowDoesNotReturnAfterItsMessageIsCompactedAway) {
  SimulatedDisk disk(1);
  std::unique_ptr<MessageLog> log = kPlainLog.Open(disk, kInventoryBlockBytes);
  AppendSynced(*log, 3, 400);
  ASSERT_TRUE(log->Remove(2) && log->Commit(true));
  log->ListLastBlock();  // as a checkpoint does
  AppendSynced(*log, 40, 400);
  for (uint64_t sequence = 1; sequence <= 15; ++sequence) log->Remove(sequence);
  for (int i = 0; i < 3; ++i) {
    ASSERT_TRUE(log->Commit(true));
    log->FindWaste(true);
  }
  disk.Crash([] { return false; });
  BlockFiles files(disk, "d", 7);
  ASSERT_TRUE(CutLog(files, 3));
  LoadReport report;
  log = kPlainLog.Open(disk, kInventoryBlockBytes, &report);
  EXPECT_FALSE(report.has_lost_inside);
}

TEST_F(Inventory, WhatAReplicaCutsOffIsNoLoss) {
  BlockFiles files(disk_, "d", 7);
  ASSERT_TRUE(CutLog(files, 30));
  EXPECT_TRUE(LostAtStart().empty());
  EXPECT_EQ(log_->state().last_sequence, 30U);
}

TEST_F(Inventory, WhatAReplicaCutsOffHidesNoLostEnd) {
  log_.reset();
  disk_.Truncate(BlockPathsOf(disk_).front(), 0);
  BlockFiles files(disk_, "d", 7);
  ASSERT_TRUE(CutLog(files, 3));
  LoadReport report;
  log_ = kPlainLog.Open(disk_, kInventoryBlockBytes, &report);
  EXPECT_TRUE(report.has_lost_inside);
  EXPECT_EQ(report.lost, (std::vector<uint64_t>{1, 2, 3}));
}

// After a failed sync the page cache shows a revocation that a power cut would take.
TEST(LeftJournal, NeverOverwritesWhatAFileHasGotSince) {
  for (int64_t calls = 0; calls < 12; ++calls) {
    SimulatedDisk disk(1);
    for (const char* const path : {"d/refuses", "d/other"})
      ASSERT_TRUE(disk.Open(path, Disk::Mode::kNew)->Sync() && disk.SyncDirectory("d"));
    Journal journal(disk, 1);
    journal.Add("d/refuses", 0, "old", true);
    journal.Add("d/other", 0, "old", true);
    ASSERT_TRUE(journal.Commit());
    const auto refuse = [](const std::string& path) { return path == "d/refuses"; };
    disk.set_fault(refuse);
    disk.FailOnceAfter(calls);
    (void)Journal::Recover(disk);
    disk.Heal();
    disk.set_fault(refuse);
    const ReplayReport report = Journal::Recover(disk).value();
    ASSERT_FALSE(report.unapplied.contains("d/other"));
    const uint64_t written = disk.written();
    ASSERT_EQ(Journal::RecoverAgain(disk, report).value().unapplied.size(), 1U);
    EXPECT_EQ(disk.written(), written);
    ASSERT_TRUE(disk.Open("d/other", Disk::Mode::kExisting)->WriteDurably(0, "new"));
    disk.Heal();
    disk.Crash([] { return false; });
    ASSERT_TRUE(Journal::Recover(disk));
    std::string text;
    ASSERT_TRUE(disk.ReadIfPresent("d/other", SIZE_MAX, text));
    EXPECT_EQ(text, "new") << calls;
  }
}

// A small commit goes through the journal, and a large one does not.
TEST(KilledCommit, ThatBeginsABlockLeavesNoGap) {
  for (const size_t body_bytes : {1U, 1000U}) {
    SimulatedDisk disk(1);
    Journal journal(disk, 1);
    std::unique_ptr<MessageLog> log = kPlainLog.Open(disk, kInventoryBlockBytes);
    log->UseJournal(journal);
    AppendSynced(*log, 1, 1);
    log->Append("a", "", std::string(body_bytes, 'x'), 1);
    log->EndBlock(0);
    log->Append("a", "", "", 1);
    ASSERT_TRUE(log->Stage());
    LoadReport report;
    log = kPlainLog.Open(disk, kInventoryBlockBytes, &report);
    EXPECT_EQ(log->state().last_sequence, 1U);
    EXPECT_TRUE(report.lost.empty());
    AppendSynced(*log, 5, 1);
    disk.Crash([] { return false; });
    EXPECT_EQ(kPlainLog.Open(disk, kInventoryBlockBytes)->state().messages, 6U);
  }
}

}  // namespace
}  // namespace martlet::store
