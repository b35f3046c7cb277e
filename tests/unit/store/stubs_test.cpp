// A log whose bodies come and go answers as one that keeps them.
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "paged_logs.h"
#include "store/log_stubs.h"

namespace martlet::store {
namespace {

class Stubs : public Paging {
 protected:
  std::unique_ptr<MessageLog> OpenWithReader(Disk& disk) {
    auto log = Open(disk);
    log->set_offloaded_reader([this](uint64_t sequence, StoredMessage& message) {
      return model_->Read(sequence, message);
    });
    return log;
  }

  bool Toggle(MessageLog& log, LogBlock& block, Disk& disk, uint64_t joined_bytes) {
    LogStubs stubs(log);
    if (!stubs.IsAtRest(block) || block.messages == 0) return true;
    if (block.has_stubs && joined_bytes == 0) {
      std::string records;
      for (StoredMessage one; model_->Read(block.Next(one.sequence + 1), one);)
        AppendRecord(one, std::nullopt, records);
      return stubs.Restore(block, records);
    }
    LogStubs::Draft draft = stubs.Begin(block, stubs.LastToJoin(block, UINT64_MAX, joined_bytes));
    joins_ += draft.messages > block.messages ? 1 : 0;
    while (draft.next != 0) {
      if (!stubs.Continue(draft, 500)) return false;
    }
    return stubs.Fits(draft) &&
           BlockFiles::WriteDraft(disk, stubs.blocks().files()->DraftPath(1), draft.text) &&
           stubs.Install(draft, 1);
  }

  void ToggleSome(MessageLog& log, SimulatedDisk& disk, base::Random& random) {
    const LogBlocks& blocks = LogStubs(log).blocks();
    for (size_t at = 0; at < blocks.size() && !disk.is_dead(); ++at) {
      ASSERT_TRUE(random.Below(blocks[at].has_stubs ? 6 : 2) != 0 ||
                  Toggle(log, blocks[at], disk, blocks.BlockBytes() * 2 * random.Below(3)) ||
                  disk.is_dead());
    }
  }

  void Change(MessageLog& log, uint64_t seed) {
    ChangeAtRandom(log, seed);
    ChangeAtRandom(*model_, seed);
  }

  void ResetModel() {
    model_.reset();
    model_ = OpenUnpaged(model_disk_.emplace(0));
  }

  size_t joins_ = 0;
  std::optional<SimulatedDisk> model_disk_;
  std::unique_ptr<MessageLog> model_;
};

TEST_P(Stubs, ChangeNoAnswerThroughRemovalsAndStarts) {
  uint64_t offloaded = 0;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    SimulatedDisk disk(seed);
    std::map<std::string, std::string> earlier;
    ResetModel();
    auto log = OpenWithReader(disk);
    for (int round = 0; round < 25; ++round) {
      ASSERT_NO_FATAL_FAILURE(Change(*log, random.Next()));
      ASSERT_TRUE(log->Commit(true));
      ASSERT_NO_FATAL_FAILURE(ToggleSome(*log, disk, random));
      if (random.Below(3) == 0) Settle(*log);
      if (const uint64_t before = log->offloaded_bytes(); random.Below(3) == 0) {
        if (random.Below(2) == 0) SpoilIndexes(disk, earlier, random);
        log = OpenWithReader(disk);
        ASSERT_EQ(log->offloaded_bytes() > 0, before > 0);
      }
      offloaded += log->offloaded_bytes();
      ASSERT_LE(log->offloaded_bytes(), log->state().bytes);
      ASSERT_NO_FATAL_FAILURE(CompareLogs(*log, *model_, random));
    }
  }
  EXPECT_GT(offloaded, 0);
  EXPECT_GT(joins_, 0);
}

TEST_P(Stubs, SurviveAPowerCutAtEachStep) {
  for (uint64_t steps = 0; steps < 120; ++steps) {
    SCOPED_TRACE(steps);
    base::Random random(steps);
    SimulatedDisk disk(steps);
    ResetModel();
    auto log = OpenWithReader(disk);
    FillEvenly(*model_, 300);
    FillEvenly(*log, 300);
    ToggleSome(*log, disk, random);
    ASSERT_TRUE(log->Remove(2 * steps + 1) && model_->Remove(2 * steps + 1) && log->Commit(true));
    disk.FailAfter(static_cast<int64_t>(steps / 2));
    for (int round = 0; round < 4; ++round) ToggleSome(*log, disk, random);
    log.reset();
    disk.Crash();
    disk.Heal();
    ASSERT_NO_FATAL_FAILURE(CompareLogs(*OpenWithReader(disk), *model_, random));
  }
}

TEST_P(Stubs, AreCopiedAndErasedInTheLastBlock) {
  base::Random random(1);
  SimulatedDisk disk(1);
  ResetModel();
  FillEvenly(*model_, 300);
  model_->Append("private", "", "x", 1);
  std::vector<StoredMessage> stubs;
  for (StoredMessage one; model_->Read(one.sequence + 1, one);) {
    stubs.push_back(one.AsStub());
    stubs.back().subject = model_->SubjectOf(one.sequence)->text();
  }
  auto log = OpenWithReader(disk);
  LogStubs(*log).Append(std::span(stubs).first(100), 4096);
  LogStubs(*log).Append(stubs, 4096, /*continues=*/true);
  log->PlanErasure(301);
  ASSERT_TRUE(log->Remove(301) && model_->Remove(301) && log->Commit(true));
  EXPECT_FALSE(AnyFileHas(disk, "private"));
  disk.Crash();
  ASSERT_NO_FATAL_FAILURE(CompareLogs(*OpenWithReader(disk), *model_, random));
  log = Open(disk);
  StoredMessage message;
  EXPECT_TRUE(!log->Read(300, message) && log->read_refused());
  EXPECT_TRUE(log->Read(log->Append("s.1", "", "new", 2), message));
}

INSTANTIATE_TEST_SUITE_P(Encodings, Stubs,
                         testing::Values(kPlainLog, kCompressedLog, kEncryptedLog),
                         testing::PrintToStringParamName());

}  // namespace

}  // namespace martlet::store
