// Logs whose next file is filled with zeros in the background.
#include <gtest/gtest.h>

#include "raft/shared_log.h"
#include "store/journal.h"
#include "watched_disk.h"

namespace martlet::raft {
namespace {

class PreparedFiles : public testing::Test {
 protected:
  static constexpr uint64_t kFileBytes = 256 << 10;

  PreparedFiles() {
    disk_.wait = [] {};
    disk_.write_durably = [this](store::File& file, uint64_t offset, std::string_view bytes) {
      std::string present;
      growths_ += file.Read(offset, bytes.size(), present) && present.size() < bytes.size();
      return file.Write(offset, bytes) && file.Sync();
    };
  }

  std::string Content(const std::string& path) {
    std::string text;
    EXPECT_TRUE(disk_.ReadIfPresent(path, SIZE_MAX / 2, text));
    return text;
  }
  void Restart() {
    log_.emplace(disk_, tuning_, 7);
    ASSERT_TRUE(log_->Load());
  }
  MemberLog& member() { return *log_->Open(0, 1, false); }
  void Append(int count) {
    for (; count > 0; --count) {
      member().entries.Append(
          std::make_shared<Entry>(Entry{member().entries.last() + 1, 1, Entry::Kind::kData, "x"}));
      ++member().version;
      log_->Queue(log_->Open(0, 1, false));
      ASSERT_TRUE(log_->Write());
      if (log_->WantsPreparation()) log_->prepared().Extend();
    }
  }

  store::WatchedDisk disk_{1};
  const Tuning tuning_{.segment_bytes = kFileBytes};
  std::optional<SharedLog> log_;
  int growths_ = 0;
};

TEST_F(PreparedFiles, NoBatchOfABusyRaftLogMakesItsFileLonger) {
  Restart();
  Append(20);
  growths_ = 0;
  Append(300);
  EXPECT_EQ(growths_, 0);
  EXPECT_TRUE(disk_.IsMissing("raft/7.log")) << "only the first segment ends early";
}

TEST_F(PreparedFiles, APowerCutAtAnyBatchKeepsAllEntries) {
  uint64_t entries = 0;
  for (int count = 1; count < 40; ++count) {
    Restart();
    ASSERT_FALSE(member().lost);
    ASSERT_EQ(member().entries.last(), entries);
    Append(count);
    entries += static_cast<uint64_t>(count);
    log_.reset();
    disk_.files.Crash();
  }
}

TEST_F(PreparedFiles, AStopAndAStartRemoveTheZeros) {
  Restart();
  Append(10);
  ASSERT_FALSE(disk_.IsMissing("raft/0.log"));
  Restart();
  Append(1);
  EXPECT_TRUE(disk_.IsMissing("raft/0.log"));
  Append(10);
  ASSERT_FALSE(disk_.IsMissing("raft/0.log"));
  ASSERT_TRUE(log_->Seal());
  EXPECT_TRUE(disk_.IsMissing("raft/0.log"));
}

TEST_F(PreparedFiles, ANearlyFullDiskGetsNoZeros) {
  disk_.files.set_capacity(8 * kFileBytes);
  Restart();
  Append(30);
  EXPECT_TRUE(disk_.IsMissing("raft/0.log"));
}

TEST_F(PreparedFiles, TheJournalStopsGrowingAndStillReplays) {
  ASSERT_TRUE(disk_.Open("data", store::Disk::Mode::kNew)->Sync() && disk_.SyncDirectory("."));
  std::string expected;
  {
    store::Journal journal(disk_, 1, kFileBytes);
    for (int i = 0; i < 140; ++i) {
      if (i == 35) growths_ = 0;
      const std::string bytes = std::to_string(i) + ",";
      journal.Add("data", expected.size(), bytes, true);
      ASSERT_TRUE(journal.Commit([&](bool) {
        EXPECT_TRUE(
            disk_.Open("data", store::Disk::Mode::kExisting)->Write(expected.size(), bytes));
      }));
      expected += bytes;
      if (journal.wants_preparation()) journal.Prepare();
    }
  }
  EXPECT_EQ(growths_, 0);
  disk_.files.Crash([] { return false; });
  const std::optional<store::ReplayReport> report = store::Journal::Recover(disk_);
  ASSERT_TRUE(report);
  EXPECT_EQ(report->damaged_batches, 0U);
  EXPECT_EQ(Content("data"), expected);
}

}  // namespace
}  // namespace martlet::raft
