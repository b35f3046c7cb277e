// Logs whose subjects are too rare for the spans of single blocks.
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include <gtest/gtest.h>

#include "fresh_seeds.h"
#include "paged_logs.h"
#include "rounds.h"
#include "store/log_revert.h"

namespace martlet::store {
namespace {

uint64_t PostingsInMemory(const MessageLog& log) {
  uint64_t count = 0;
  Postings postings;
  log.subjects().ForEachMatching({}, [&](const Subject& one) {
    one.List(0, UINT64_MAX, postings);
    count += postings.size();
    return true;
  });
  return count;
}

void FillInTurn(MessageLog& log, uint64_t count, uint64_t subjects = 60) {
  for (; count > 0; --count) {
    const uint64_t next = log.state().last_sequence + 1;
    const bool is_hot = subjects == 60 && next % 7 == 0;
    log.Append(is_hot ? "hot.1" : "rare." + std::to_string(next % subjects), "", "",
               static_cast<int64_t>(next));
    if (next % subjects == 0) (void)log.Commit(true);
  }
}

class Sections : public Paging {
 protected:
  void Fill(uint64_t count) {
    for (MessageLog* const one : {log_.get(), model_.get()}) FillInTurn(*one, count);
    Settle(*log_);
  }
  void RemoveFiles() {
    for (const std::string& path : FilesEndingIn(disk_, ".section.sum")) disk_.Remove(path);
  }
  void Compare() { CompareLogs(*log_, *model_, random_); }

  base::Random random_{1};
  SimulatedDisk disk_{1};
  SimulatedDisk model_disk_{1};
  std::unique_ptr<MessageLog> log_ = Open(disk_);
  std::unique_ptr<MessageLog> model_ = OpenUnpaged(model_disk_);
};

TEST_P(Sections, AnswerLikeALogWithAllEntries) {
  for (const uint64_t seed : TestSeeds(Rounds(5U))) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    SimulatedDisk disk(seed);
    SimulatedDisk model_disk(seed);
    std::unique_ptr<MessageLog> log = Open(disk);
    const std::unique_ptr<MessageLog> model = OpenUnpaged(model_disk);
    std::map<std::string, std::string> earlier;
    for (int step = 0; step < 30; ++step) {
      const uint64_t change = random.Next();
      for (MessageLog* const one : {log.get(), model.get()}) {
        FillInTurn(*one, step == 0 ? 4000 : change % 200);
        ASSERT_NO_FATAL_FAILURE(ChangeAtRandom(*one, change));
      }
      if (random.Below(4) == 0) Settle(*log);
      if (random.Below(6) == 0) SpoilIndexes(disk, earlier, random);
      if (random.Below(3) == 0) {
        ASSERT_TRUE(log->Commit(false));
        const LogSavepoint savepoint = log->TakeSavepoint();
        ChangeUncommitted(*log, random);
        // A section is written on, with removals that will be undone.
        ASSERT_TRUE(!log->CanCommitUpTo(savepoint) || log->CommitUpTo(savepoint));
        if (!LogRevert(*log).ToCommitted(model->state().last_time_ns) || random.Below(3) == 0)
          log = Open(disk);
      }
      if (random.Below(4) == 0)
        disk.set_fault([&](const std::string&) { return random.Below(3) == 0; });
      ASSERT_NO_FATAL_FAILURE(CompareLogs(*log, *model, random));
      disk.Heal();
    }
  }
}

TEST_P(Sections, AfterACrashAStartEqualsAFullRead) {
  for (const uint64_t seed : TestSeeds(Rounds(5U))) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    SimulatedDisk disk(seed);
    std::unique_ptr<MessageLog> log = Open(disk);
    FillInTurn(*log, 4000);
    for (int crash = 0; crash < 5; ++crash) {
      for (int round = 0; round == 0 || log->Commit(random.Below(3) != 0); ++round) {
        disk.Heal();
        ASSERT_NO_FATAL_FAILURE(ChangeAtRandom(*log, random.Next()));
        log->FindWaste(random.Below(2) == 0);
        disk.FailAfter(random.Below(60));
      }
      log.reset();
      disk.Heal();
      random.Below(2) == 0 ? disk.Kill() : disk.Crash();
      SimulatedDisk bare(seed);
      bare.CopyFiles(disk);
      for (const std::string& path : FilesEndingIn(bare, ".sum")) bare.Remove(path);
      log = Open(disk);
      ASSERT_NO_FATAL_FAILURE(CompareLogs(*log, *OpenUnpaged(bare), random));
    }
  }
}

TEST_P(Sections, TenTimesTheMessagesCostAStartAndMemoryLittle) {
  constexpr size_t kBlockBytes = size_t{64} << 10;
  constexpr uint64_t kSubjects = 300;
  constexpr uint64_t kFew = 21'000;
  const auto cost = [&](uint64_t messages) {
    SimulatedDisk disk(1);
    FillInTurn(*GetParam().Open(disk, kBlockBytes), messages, kSubjects);
    const uint64_t before = disk.read();
    const std::unique_ptr<MessageLog> log = GetParam().Open(disk, kBlockBytes);
    const uint64_t bytes = disk.read() - before;
    std::vector<uint64_t> found;
    for (uint64_t at = 0; at < kSubjects; at += 3) {
      log->Collect(SubjectFilter({"rare." + std::to_string(at)}), 1, messages, found);
      EXPECT_EQ(found.size(), messages / kSubjects);
    }
    EXPECT_EQ(log->pager().loads(), 0U);
    return std::pair(bytes, PostingsInMemory(*log));
  };
  const auto few = cost(kFew);
  const auto many = cost(10 * kFew);
  // A message has 40 bytes in its block. The cache and the open sections each keep up to kFew.
  EXPECT_LT(many.first, few.first + 3 * kBlockBytes + 10 * kFew);
  EXPECT_LT(many.second, few.second + 3 * kFew / 2);
}

TEST_P(Sections, APurgeOfOneSubjectLeavesTheOthersFolded) {
  Fill(12'000);
  const SubjectFilter filter({"rare.5"});
  for (uint64_t at = 0; (at = model_->Next(filter, 1)) != 0;)
    ASSERT_TRUE(log_->Remove(at) && model_->Remove(at));
  EXPECT_LT(PostingsInMemory(*log_), 3500U);
  EXPECT_LT(log_->pager().loads(), 10U) << "only blocks behind the sections";
  ASSERT_TRUE(log_->Commit(true));
  log_ = Open(disk_);
  EXPECT_LT(PostingsInMemory(*log_), 3500U);
  Compare();
}

TEST_P(Sections, MissingFilesAreWrittenAgain) {
  Fill(12'000);
  RemoveFiles();
  log_ = Open(disk_);
  EXPECT_LT(PostingsInMemory(*log_), 3500U);
  const std::string second = FilesEndingIn(disk_, ".section.sum").at(1);
  for (const bool restarts : {false, true}) {
    disk_.Remove(second);
    if (restarts) log_ = Open(disk_);
    const SubjectFilter filter({"rare.*"});
    for (uint64_t at = 1; at < 12'000; at += 300)
      ASSERT_EQ(log_->Count(filter, at), model_->Count(filter, at));
    Settle(*log_);
    EXPECT_FALSE(disk_.IsMissing(second)) << restarts;
  }
  log_->RemoveBelow(UINT64_MAX);
  Settle(*log_);
  EXPECT_TRUE(FilesEndingIn(disk_, ".sum").empty());
}

TEST_P(Sections, ALostBlockTakesOnlyItsOwnMessages) {
  Fill(5000);
  disk_.Remove(FilesEndingIn(disk_, ".log")[5]);
  StoredMessage message;
  for (uint64_t at = 1; at <= 5000; ++at)
    ASSERT_TRUE(log_->Read(at, message) || (log_->Remove(at) && model_->Remove(at)));
  EXPECT_LT(model_->state().messages, 5000U);
  Compare();
}

TEST_P(Sections, ABlockThatIsLostWithItsSectionIsAnErrorUntilTheNextStart) {
  Fill(5000);
  RemoveFiles();
  disk_.Remove(FilesEndingIn(disk_, ".log")[5]);
  const SubjectFilter filter({"rare.*"});
  const ReadCheck reads(*log_);
  EXPECT_GE(log_->Count(filter, 300), model_->Count(filter, 300));
  EXPECT_TRUE(reads.failed());
  log_ = Open(disk_);
  for (const uint64_t lost : log_->RemovedSequences()) model_->Remove(lost);
  EXPECT_GT(model_->state().messages, 4800U);
  Compare();
}

TEST_P(Sections, NoneShowsAnErasedOrEncryptedSubject) {
  FillInTurn(*log_, 500);
  const uint64_t secret = log_->Append("secret", "", "", 1);
  FillInTurn(*log_, 4000);
  ASSERT_NE(log_->pager().sections()->Find(secret), nullptr);
  EXPECT_EQ(AnyFileHas(disk_, "secret"), !GetParam().encrypts);
  const uint64_t postings = PostingsInMemory(*log_);
  log_->PlanErasure(secret + 1);
  ASSERT_TRUE(log_->Remove(secret + 1) && log_->Commit(true));
  EXPECT_LT(PostingsInMemory(*log_), postings + 100) << "its subject stays, and so does the file";
  log_->PlanErasure(secret);
  ASSERT_TRUE(log_->Remove(secret) && log_->Commit(true));
  EXPECT_FALSE(AnyFileHas(disk_, "secret"));
}

INSTANTIATE_TEST_SUITE_P(Encodings, Sections, testing::Values(kPlainLog, kCompressedAesLog),
                         testing::PrintToStringParamName());

}  // namespace
}  // namespace martlet::store
