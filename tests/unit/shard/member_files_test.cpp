// The record of a member, and the format that it needs.
#include "shard/stream/member_files.h"

#include <string>

#include <gtest/gtest.h>

#include "log_directory.h"
#include "shard/stream/open_store.h"
#include "shard/stream/store_claim.h"
#include "simulated_disk.h"
#include "store/checkpoint.h"
#include "store/confirmation.h"
#include "store/file_disk.h"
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

  cluster::Ownership Claim(const Claimant& claimant) {
    return *ClaimStore(disk_, "root", record_, claimant);
  }

  cluster::StoreRecord record_ = {.store = 1, .cluster = 2};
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

TEST_F(MemberFilesTest, AnOutdatedStoreIsChosenByRemovingItsOwnerFile) {
  const auto claim = [&] { return Claim({.server_name = "a"}); };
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

/// On real files, because a confirmation is found by listing the store's own directory.
class ConfirmedStoreTest : public testing::Test {
 protected:
  cluster::Ownership Claim(const Claimant& claimant) {
    return *ClaimStore(*disk_, "root", record_, claimant);
  }
  void Confirm(const store::Confirmation& confirmation) {
    ASSERT_NE(disk_->Open(confirmation.FileName(), store::Disk::Mode::kNew), nullptr);
  }

  cluster::StoreRecord record_ = {.store = 1, .cluster = 2};
  base::LogDirectory directory_;
  const std::unique_ptr<store::FileDisk> disk_ = *store::FileDisk::Open(directory_ / "store");
};

TEST_F(ConfirmedStoreTest, AConfirmationCountsForOneStartWithinAnHour) {
  Claim({.server_name = "a"});
  Claimant renamed = {.server_name = "b", .confirms_stores = true, .now_seconds = 10'000};
  Confirm({.unix_seconds = 10'000 - 3601});
  EXPECT_FALSE(Claim(renamed).may_load());
  Confirm({.unix_seconds = 9998, .skips_missing = true});
  Confirm({.unix_seconds = 9999});
  renamed.is_upgrade = true;
  EXPECT_FALSE(Claim(renamed).may_load());
  renamed.is_upgrade = false;
  const cluster::Ownership confirmed = Claim(renamed);
  EXPECT_TRUE(confirmed.may_load() && confirmed.is_confirmed && confirmed.record.chosen);
  EXPECT_FALSE(confirmed.skips_missing);
  const cluster::Ownership later = Claim(renamed);
  EXPECT_TRUE(later.may_load() && later.record.chosen);
  EXPECT_FALSE(later.is_confirmed);
}

TEST_F(ConfirmedStoreTest, AStoreThatStayedInItsPlaceIsConfirmedButNotChosen) {
  Claim({.server_name = "a"});
  Confirm({});
  const cluster::Ownership confirmed = Claim({.server_name = "a"});
  EXPECT_TRUE(confirmed.is_confirmed);
  EXPECT_FALSE(confirmed.record.chosen);
}

TEST_F(ConfirmedStoreTest, OnlyAConfirmationWithoutMissingServersEndsAGrantAndAWaitForTheHolder) {
  record_ = {.store = 1, .grant = {2, 3}, .candidate_name = "b"};
  ASSERT_TRUE(store::Checkpoint(*disk_, kMemberRecord).SaveTwice(EncodeStoreRecord(record_)));
  ASSERT_TRUE(store::Checkpoint(*disk_, kElsewhere).Save("b", true));
  for (const bool skips_missing : {false, true}) {
    Confirm({.skips_missing = skips_missing});
    Claim({.server_name = "a"});
    EXPECT_EQ(record_.store, skips_missing ? 0U : 1U);
    EXPECT_EQ(*ReadStoreRecord(*disk_, "root"), record_);
    std::string holder;
    EXPECT_EQ(store::Checkpoint(*disk_, kElsewhere).Load(holder), !skips_missing);
  }
}

TEST(Confirmation, OtherFilesAreNone) {
  for (const char* const name : {"confirmed", "confirmed-", "confirmed-1x", "confirmed-01",
                                 "confirmed-without-missing", "confirmed-99999999999999999999"})
    EXPECT_FALSE(store::Confirmation::OfFileName(name)) << name;
}

TEST_F(MemberFilesTest, AMemberNeedsAClusterBlock) {
  ASSERT_TRUE(Save({.store = 1, .cluster = 2}));
  EXPECT_TRUE(
      absl::IsFailedPrecondition(ReadStreamsAtStart(disk_, {.store_dir = "dir"}, false).status()));
}

}  // namespace
}  // namespace martlet::shard
