// Commits that end halfway.
#include <cstdint>
#include <memory>
#include <string>
#include <tuple>

#include <gtest/gtest.h>

#include "encodings.h"
#include "simulated_disk.h"
#include "store/background_commit.h"
#include "store/journal.h"
#include "store/message_log.h"

namespace martlet::store {
namespace {

// The journal has a commit, only some of its writes reach their files, and the journal ends.
// The parameters: the size of the new value, and the room that other logs leave for late writes.
class PartialCommit : public testing::TestWithParam<std::tuple<size_t, size_t>> {
 protected:
  static constexpr size_t kFullBytes = 8192;

  // A key is overwritten after another change to the block of its old value.
  void SetUp() override {
    log_->UseJournal(journal_);
    for (const char* const key : {"kept", "deleted", "key"}) log_->Append(key, "", "old", 1);
    log_->EndBlock(0);
    log_->Append("other", "", "", 1);
    log_->WantWrites();
    ASSERT_TRUE(log_->Apply(log_->Stage() && journal_.Commit()) && log_->TidyUp());
    log_->Remove(2);
    log_->Append("key", "", std::string(std::get<0>(GetParam()), 'n'), 1);
    log_->Remove(3);
  }

  void CommitWithFailing(const char* file, bool in_background) {
    BackgroundCommit commit;
    ASSERT_TRUE(in_background ? log_->StageIn(commit) : log_->Stage());
    const std::string others(LateWrites::kBytesMax - std::get<1>(GetParam()), 'x');
    ASSERT_TRUE(journal_.late_writes().Add("others", 0, others));
    disk_.set_fault([&](const std::string& path) { return path.ends_with(file); });
    if (in_background) {
      log_->ApplyBackground(commit.Run(journal_, disk_));
    } else {
      (void)log_->Apply(journal_.Commit());
    }
    disk_.Heal();
    ASSERT_TRUE(journal_.Close());
    disk_.Crash();
    EXPECT_NE(kPlainLog.Open(disk_, kFullBytes, nullptr)->Last("key"), 0U);
  }

 private:
  SimulatedDisk disk_{1};
  Journal journal_{disk_, 1};
  std::unique_ptr<MessageLog> log_ = kPlainLog.Open(disk_, kFullBytes, nullptr);
};

INSTANTIATE_TEST_SUITE_P(All, PartialCommit,
                         testing::Combine(testing::Values(1, 300), testing::Values(0, 70, 1000)));

TEST_P(PartialCommit, KeepsAValueIfTheOldBlockFails) { CommitWithFailing("01.log", false); }
TEST_P(PartialCommit, KeepsAValueIfTheNewBlockFails) { CommitWithFailing("04.log", false); }
TEST_P(PartialCommit, KeepsAValueIfTheOldBlockFailsInTheBackground) {
  CommitWithFailing("01.log", true);
}
TEST_P(PartialCommit, KeepsAValueIfTheNewBlockFailsInTheBackground) {
  CommitWithFailing("04.log", true);
}

TEST(KilledCommit, ZerosInTheJournalsOnlyCopyAreReportedAsALoss) {
  SimulatedDisk disk(1);
  Journal journal(disk, 1);
  std::unique_ptr<MessageLog> log = kPlainLog.Open(disk, 8192);
  log->UseJournal(journal);
  for (const char* const body : {"first", "second"}) {
    log->Append("a", "", body, 1);
    ASSERT_TRUE(log->Apply(log->Stage() && journal.Commit()));
  }
  ASSERT_TRUE(journal.Seal());
  disk.Crash([] { return false; });
  ASSERT_TRUE(
      disk.Open("journal/0", Disk::Mode::kExisting)->Write(kPageBytes, std::string(512, '\0')));
  ASSERT_TRUE(Journal::Recover(disk));
  LoadReport report;
  log = kPlainLog.Open(disk, 8192, &report);
  EXPECT_TRUE(log->Has(1));
  ASSERT_FALSE(report.lost.empty());
  EXPECT_EQ(report.lost.front(), 2U);
  EXPECT_GT(log->Append("a", "", "third", 1), 2U);
}

TEST(KilledCommit, WhatTheNextStartShowsOutlivesAPowerCut) {
  for (const uint64_t blocks : {1U, 2U, 3U, 12U}) {
    SimulatedDisk disk(1);
    Journal journal(disk, 1);
    const auto start = [&] {
      auto log = std::make_unique<MessageLog>(std::make_unique<BlockFiles>(disk, "log", 1), 1);
      log->UseJournal(journal);
      EXPECT_FALSE(log->Load().unreadable);
      return log;
    };
    const std::unique_ptr<MessageLog> killed = start();
    for (const bool syncs : {true, false}) {
      for (uint64_t i = 0; i < blocks; ++i) {
        killed->Append("a", "", "", 1);
        killed->EndBlock(0);
        killed->Append("a", "", "", 1);
      }
      ASSERT_TRUE(killed->Commit(syncs));
      if (syncs) killed->SaveReached();
    }
    const int64_t before = disk.syncs();
    EXPECT_EQ(start()->state().messages, 4 * blocks);
    EXPECT_LE(static_cast<uint64_t>(disk.syncs() - before), 2 * (blocks + 1));
    disk.Crash([] { return false; });
    EXPECT_EQ(start()->state().messages, 4 * blocks);
  }
}

}  // namespace
}  // namespace martlet::store
