// The record of a member, and the format that it needs.
#include "shard/stream/member_files.h"

#include <string>

#include <gtest/gtest.h>

#include "log_directory.h"
#include "shard/stream/open_store.h"
#include "simulated_disk.h"
#include "store/store_format.h"

namespace martlet::shard {
namespace {

class MemberFilesTest : public testing::Test {
 protected:
  bool Save(const cluster::StoreRecord& record) {
    bool done = false;
    files_.Save(record, [&] { done = true; });
    timers_.Advance(timers_.now() + 1);
    return done;
  }
  std::string Format() {
    std::string text;
    EXPECT_TRUE(disk_.ReadIfPresent(store::kFormatFile, 16, text));
    return text;
  }

  store::SimulatedDisk disk_{1};
  base::TimerWheel timers_{0};
  base::LogDirectory directory_;
  const std::unique_ptr<base::Log> log_ = *base::Log::Open({.file = directory_ / "log"});
  MemberFiles files_{&disk_, timers_, *log_, [] {}};
};

TEST_F(MemberFilesTest, AGrantRaisesTheFormatForGood) {
  ASSERT_TRUE(Save({.store = 1, .round = 1}));
  EXPECT_EQ(Format(), "");
  const cluster::StoreRecord record = {.store = 1, .grant = {2, 3}, .candidate_name = "a b"};
  ASSERT_TRUE(Save(record));
  EXPECT_EQ(*ReadStoreRecord(disk_, "root"), record);
  EXPECT_TRUE(store::RaiseFormat(disk_, store::Format::kEncoded));
  EXPECT_TRUE(store::LowerFormat(disk_));
  EXPECT_EQ(Format(), "5\n");
}

TEST_F(MemberFilesTest, ADamagedRecordIsNotABlankOne) {
  EXPECT_EQ(*ReadStoreRecord(disk_, "root"), cluster::StoreRecord());
  ASSERT_TRUE(Save({.store = 1, .cluster = 2}));
  const auto damage = [&](const char* name) {
    ASSERT_TRUE(disk_.Open(name, store::Disk::Mode::kNew)->Write(0, "damage"));
  };
  damage("member.a");
  EXPECT_EQ(ReadStoreRecord(disk_, "root")->cluster, 2U);
  damage("member.a");
  damage("member.b");
  EXPECT_TRUE(absl::IsDataLoss(ReadStoreRecord(disk_, "root").status()));
}

TEST_F(MemberFilesTest, AnOutdatedStoreIsChosenOnlyByRemovingItsOwnerFile) {
  const auto claim = [&] {
    return *ClaimStore(disk_, "root", {.store = 1, .cluster = 2}, "a", false);
  };
  ASSERT_TRUE(claim().may_load());
  const cluster::IncarnationRecord record = {.lineage = 1,
                                             .history = {{.number = 4, .token = 5, .age = 6}},
                                             .outdated = true,
                                             .others = {{2, {.number = 7}}},
                                             .holder = {3, "a\nb"}};
  bool is_durable = false;
  files_.Save(record, [&](bool ok) { is_durable = ok; });
  files_.Work();
  ASSERT_TRUE(is_durable);
  EXPECT_EQ(Format(), "");
  EXPECT_EQ(claim().record, record);
  EXPECT_FALSE(claim().may_load());
  ASSERT_TRUE(disk_.Remove("owner"));
  EXPECT_TRUE(claim().may_load());
  EXPECT_TRUE(claim().record.chosen) << "also after a crash before its first incarnation";
}

TEST_F(MemberFilesTest, AMemberNeedsAClusterBlock) {
  ASSERT_TRUE(Save({.store = 1, .cluster = 2}));
  EXPECT_TRUE(absl::IsFailedPrecondition(ReadStreamsAtStart(disk_, "dir", false).status()));
}

}  // namespace
}  // namespace martlet::shard
