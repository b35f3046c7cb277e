#include <algorithm>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "encodings.h"
#include "fresh_seeds.h"
#include "rounds.h"
#include "simulated_disk.h"
#include "store/log_counts.h"
#include "store/log_revert.h"
#include "store/message_log.h"
#include "store/sequence_bitmap.h"

namespace martlet::store {
namespace {

constexpr size_t kPagedBlockBytes = 4096;
constexpr std::string_view kSomeHeaders = "NATS/1.0\r\nA: b\r\n\r\n";

std::vector<std::string> FilesEndingIn(const SimulatedDisk& disk, std::string_view suffix) {
  std::vector<std::string> paths = disk.Files();
  std::erase_if(paths, [&](const std::string& path) { return !path.ends_with(suffix); });
  return paths;
}

void Settle(MessageLog& log) {
  ASSERT_TRUE(log.Commit(true));
  for (log.FindWaste(true); log.is_untidy(); log.FindWaste(true)) {
    while (log.is_untidy()) ASSERT_TRUE(log.Commit(true));
  }
  ASSERT_TRUE(log.Commit(true));
  log.DropCache();
}

void FillEvenly(MessageLog& log, uint64_t count, size_t body_bytes = 60) {
  for (uint64_t at = 0; at < count; ++at) {
    log.Append("s." + std::to_string(at % 3), "", std::string(body_bytes, 'x'), 1);
  }
  Settle(log);
}

std::map<std::string, std::tuple<uint64_t, uint64_t, uint64_t>> SubjectTotals(
    const MessageLog& log) {
  std::map<std::string, std::tuple<uint64_t, uint64_t, uint64_t>> totals;
  log.subjects().ForEachMatching({}, [&](const Subject& one) {
    totals[std::string(one.text())] = {one.messages(), one.first(), one.last()};
    return true;
  });
  return totals;
}

// Frequent subjects, rare ones, and some that come in bursts.
std::string SkewedSubject(base::Random& random, uint64_t sequence) {
  if (random.Below(5) == 0) return "rare." + std::to_string(random.Below(60));
  if (random.Below(3) == 0) return "burst." + std::to_string(sequence / 150 % 7);
  return "hot." + std::to_string(random.Below(2));
}

SubjectFilter SkewedFilter(base::Random& random) {
  const std::vector<std::string> wide = {"hot.*", "rare.>", "*.1", "*.3", "*.*", "none.*", ""};
  std::vector<std::string> filters(random.Below(4) == 0 ? 3 : 1);
  for (std::string& filter : filters)
    filter = random.Below(2) == 0 ? wide[random.Below(7)] : SkewedSubject(random, random.Next());
  return SubjectFilter(filters);
}

// One query at a time, so that each meets cold blocks. After a read error it may know less.
void CompareQuery(const MessageLog& log, const MessageLog& model, base::Random& random) {
  const uint64_t at = 1 + random.Next() % (model.state().last_sequence + 2);
  const SubjectFilter filter = SkewedFilter(random);
  const std::string text = filter.all() ? "" : filter.filters().front();
  const uint32_t kind = random.Below(8);
  SCOPED_TRACE(testing::Message() << kind << " " << text << " at " << at);
  const ReadCheck reads(log);
  ASSERT_EQ(log.Has(at), model.Has(at));
  const auto ask = [&, limit = 1 + random.Below(600)](const MessageLog& one) {
    std::vector<uint64_t> found;
    if (kind == 0) one.Collect(filter, at, limit, found);
    if (kind == 1) found = {one.Count(filter, at)};
    if (kind == 2) found = {one.Last(text, at), one.Last(text)};
    if (kind == 3) found = one.LastOfEach(filter, at);
    if (kind == 4) found = {one.NextWithHeaders(at, at + limit), one.HasHeaders(at)};
    if (kind == 5) found = {one.FromTime(static_cast<int64_t>(at)), one.Next(filter, at)};
    StoredMessage message;
    for (uint64_t next = at; kind == 6 && next < at + 20; ++next) {
      if (one.Read(next, message))
        found.insert(found.end(), message.body.begin(), message.body.end());
    }
    if (kind == 7) {
      std::vector<CountRequest> requests;
      for (uint64_t from = at; from > 0; from = from * 3 / 4) requests.push_back({filter, from});
      CountEach(one, requests);
      for (const CountRequest& request : requests) found.push_back(request.count);
    }
    return found;
  };
  const std::vector<uint64_t> found = ask(log);
  std::vector<uint64_t> right = ask(model);
  if (reads.failed() && kind == 0) right.resize(found.size());
  if (!reads.failed() || kind == 0) {
    ASSERT_EQ(found, right);
  } else if (kind == 1) {
    ASSERT_GE(found, right);
  }
}

void CompareLogs(const MessageLog& log, const MessageLog& model, base::Random& random) {
  const auto totals = [](const LogState& state) {
    return std::tuple(state.messages, state.bytes, state.first_sequence, state.last_sequence);
  };
  ASSERT_EQ(totals(log.state()), totals(model.state()));
  ASSERT_EQ(SubjectTotals(log), SubjectTotals(model));
  ASSERT_EQ(log.RemovedSequences(), model.RemovedSequences());
  for (int query = 0; query < 12; ++query)
    ASSERT_NO_FATAL_FAILURE(CompareQuery(log, model, random));
}

void ChangeAtRandom(MessageLog& log, uint64_t seed) {
  base::Random random(seed);
  const uint32_t headers = random.Below(3);
  for (uint32_t left = 1 + random.Below(200); left > 0; --left) {
    const uint64_t next = log.state().last_sequence + 1;
    const std::string subject = SkewedSubject(random, next);
    const std::string body = std::to_string(next) + std::string(random.Below(120), 'x');
    log.Append(subject, random.Below(2) < headers ? kSomeHeaders : "", body,
               static_cast<int64_t>(next));
    if (random.Below(200) == 0) log.Skip(static_cast<int64_t>(next), 1 + random.Below(200));
  }
  const uint64_t at = 1 + random.Next() % log.state().last_sequence;
  std::vector<uint64_t> found;
  const SubjectFilter filter = SkewedFilter(random);
  log.Collect(filter, at, 1 + random.Below(60), found);
  if (random.Below(8) == 0 && !found.empty()) log.PlanErasure(found.front());
  for (const uint64_t sequence : found) ASSERT_TRUE(log.Remove(sequence, random.Below(2) == 0));
  if (random.Below(8) == 0) log.RemoveBelow(random.Below(12) == 0 ? UINT64_MAX : at / 4);
}

class Paging : public testing::TestWithParam<Encoding> {
 protected:
  static std::unique_ptr<MessageLog> Open(Disk& disk) {
    return GetParam().Open(disk, kPagedBlockBytes);
  }
  // As a release without a manifest.
  static std::unique_ptr<MessageLog> OpenUnpaged(Disk& disk) {
    GetParam().Unlock(disk);
    auto log = std::make_unique<MessageLog>(
        std::make_unique<BlockFiles>(disk, "d", 7, kPagedBlockBytes), uint64_t{1});
    log->set_pages(false);
    EXPECT_FALSE(log->Load().unreadable);
    return log;
  }
};

TEST(DiscardedSubjects, AreFreedInPiecesWhileTheLogGoesOn) {
  const auto discarded = std::make_shared<SubjectPool::Discarded>();
  MessageLog log;
  log.set_discarded(discarded);
  for (int at = 0; at < 200'000; ++at) log.Append(std::to_string(at / 2), "", "", 1);
  log.RemoveBelow(UINT64_MAX);
  const uint64_t later = log.Append("7", "", "", 1);
  int pieces = 1;
  while (discarded->FreeSome()) ++pieces;
  EXPECT_GT(pieces, 3);
  EXPECT_EQ(log.LastOfEach({}), std::vector{later});
}

// Indexes go missing, get damaged, or are replaced by earlier ones.
void SpoilIndexes(SimulatedDisk& disk, std::map<std::string, std::string>& earlier,
                  base::Random& random) {
  for (const std::string& path : FilesEndingIn(disk, ".sum")) {
    const uint32_t kind = random.Below(12);
    if (kind == 0) disk.Remove(path);
    if (kind == 1) disk.Flip(path);
    if (kind < 6 || !path.ends_with(".manifest.sum")) continue;
    if (kind < 9) {
      ASSERT_TRUE(disk.ReadIfPresent(path, SIZE_MAX, earlier[path]));
    } else {
      ASSERT_TRUE(disk.Open(path, Disk::Mode::kNew)->Write(0, earlier[path]));
    }
  }
}

TEST_P(Paging, AnswersLikeALogWithAllEntries) {
  uint64_t loads = 0;
  for (const uint64_t seed : TestSeeds(Rounds(10U))) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    SimulatedDisk disk(seed);
    SimulatedDisk model_disk(seed);
    std::unique_ptr<MessageLog> log = Open(disk);
    const std::unique_ptr<MessageLog> model = OpenUnpaged(model_disk);
    std::map<std::string, std::string> earlier;
    for (int step = 0; step < 40; ++step) {
      const uint64_t change = random.Next();
      for (MessageLog* const one : {log.get(), model.get()})
        ASSERT_NO_FATAL_FAILURE(ChangeAtRandom(*one, change));
      if (random.Below(3) == 0) Settle(*log);
      if (random.Below(4) == 0) SpoilIndexes(disk, earlier, random);
      if (random.Below(4) == 0) {
        ASSERT_TRUE(log->Commit(random.Below(2) == 0));
        loads += log->pager().loads();
        log = random.Below(5) == 0 ? OpenUnpaged(disk) : Open(disk);
      }
      if (random.Below(3) == 0)
        disk.set_fault([&](const std::string&) { return random.Below(3) == 0; });
      ASSERT_NO_FATAL_FAILURE(CompareLogs(*log, *model, random));
      disk.Heal();
    }
  }
  EXPECT_GT(loads, 0U);
}

TEST_P(Paging, AfterACrashAStartFromTheIndexesEqualsAFullRead) {
  std::vector<uint64_t> seeds = TestSeeds(Rounds(12U));
  seeds.push_back(137971000);  // a block fills, and its last removal is not synced
  for (const uint64_t seed : seeds) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    SimulatedDisk disk(seed);
    std::unique_ptr<MessageLog> log = Open(disk);
    for (int crash = 0; crash < 6; ++crash) {
      disk.FailAfter(random.Below(400));
      do {
        ASSERT_NO_FATAL_FAILURE(ChangeAtRandom(*log, random.Next()));
        log->FindWaste(random.Below(2) == 0);
      } while (log->Commit(random.Below(3) != 0));
      log.reset();
      disk.Heal();
      random.Below(3) == 0 ? disk.Kill() : disk.Crash();
      SimulatedDisk bare(seed);
      bare.CopyFiles(disk);
      for (const std::string& path : FilesEndingIn(bare, ".sum")) bare.Remove(path);
      log = Open(disk);
      ASSERT_NO_FATAL_FAILURE(CompareLogs(*log, *OpenUnpaged(bare), random));
    }
  }
}

// Returns the removed messages, in order.
std::vector<uint64_t> ChangeUncommitted(MessageLog& log, base::Random& random) {
  std::vector<uint64_t> removed;
  for (uint32_t left = random.Below(60); left > 0; --left) {
    log.Append(SkewedSubject(random, random.Next()), "", std::string(random.Below(200), 'u'), -1);
    const uint64_t at = random.Below(2) == 0 ? log.state().first_sequence
                                             : 1 + random.Next() % log.state().last_sequence;
    if (random.Below(4) == 0 && log.Remove(at)) removed.push_back(at);
  }
  std::ranges::sort(removed);
  return removed;
}

TEST_P(Paging, ARevertedLogGoesOnLikeOneThatNeverChanged) {
  int in_place = 0;
  for (const uint64_t seed : TestSeeds(Rounds(10U))) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    SimulatedDisk disk(seed);
    SimulatedDisk model_disk(seed);
    std::unique_ptr<MessageLog> log = Open(disk);
    const std::unique_ptr<MessageLog> model = OpenUnpaged(model_disk);
    for (int step = 0; step < 30; ++step) {
      const uint64_t change = random.Next();
      for (MessageLog* const one : {log.get(), model.get()})
        ASSERT_NO_FATAL_FAILURE(ChangeAtRandom(*one, change));
      const LogSavepoint savepoint = log->TakeSavepoint();
      if (random.Below(2) == 0 && log->CanCommitUpTo(savepoint) &&
          log->Has(log->state().last_sequence)) {
        log->Append("later", "", std::string(random.Below(kPagedBlockBytes), 'u'), -1);
        ASSERT_TRUE(log->CommitUpTo(savepoint));
      } else if (random.Below(2) == 0) {
        Settle(*log);
      } else {
        ASSERT_TRUE(log->Commit(false));
      }
      ChangeUncommitted(*log, random);
      const bool is_reverted = LogRevert(*log).ToCommitted(model->state().last_time_ns);
      in_place += is_reverted ? 1 : 0;
      if (!is_reverted || random.Below(8) == 0) log = Open(disk);
      ASSERT_NO_FATAL_FAILURE(CompareLogs(*log, *model, random));
      ASSERT_EQ(log->FirstTime(), model->FirstTime());
    }
  }
  EXPECT_GT(in_place, 0);
}

TEST(LogRevert, ALogInMemoryGoesOnLikeOneThatNeverChanged) {
  int in_place = 0;
  for (const uint64_t seed : TestSeeds(40)) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    MessageLog log;
    MessageLog model;
    for (int step = 0; step < 20; ++step, ++in_place) {
      const uint64_t change = random.Next();
      for (MessageLog* const one : {&log, &model})
        ASSERT_NO_FATAL_FAILURE(ChangeAtRandom(*one, change));
      if (random.Below(3) == 0) log.EndBlock(0);
      const LogState& then = model.state();
      if (!LogRevert(log).To(then.last_sequence, then.last_time_ns, ChangeUncommitted(log, random)))
        break;
      ASSERT_NO_FATAL_FAILURE(CompareLogs(log, model, random));
    }
  }
  EXPECT_GT(in_place, 0);
}

TEST_P(Paging, AStartReadsAndKeepsLittleOfOldBlocks) {
  constexpr size_t kBlockBytes = size_t{128} << 10;
  const auto bytes_read = [&](uint64_t messages) {
    SimulatedDisk disk(1);
    FillEvenly(*GetParam().Open(disk, kBlockBytes), messages, 30);
    const uint64_t before = disk.read();
    const std::unique_ptr<MessageLog> log = GetParam().Open(disk, kBlockBytes);
    const uint64_t bytes = disk.read() - before;
    EXPECT_EQ(log->Count(SubjectFilter({"s.1"}), 1), messages / 3);
    StoredMessage message;
    for (uint64_t at = 1; at <= messages; at += 97) EXPECT_TRUE(log->Read(at, message));
    EXPECT_EQ(log->pager().loads(), 0U);
    for (uint64_t at = 1; at <= messages; at += 97) EXPECT_NE(log->SubjectOf(at), nullptr);
    EXPECT_EQ(log->pager().loads(), FilesEndingIn(disk, ".log").size() - 3);
    EXPECT_LE(log->pager().CachedBytes(), 3 * kBlockBytes);
    return bytes;
  };
  // The last block is read whole, however full it is.
  EXPECT_LE(bytes_read(90'000), bytes_read(9000) + kBlockBytes + 90'000 / 4);
}

TEST_P(Paging, ARefusedReadRemovesNothing) {
  SimulatedDisk disk(1);
  const std::unique_ptr<MessageLog> log = Open(disk);
  FillEvenly(*log, 600);
  disk.set_opens(false);
  const ReadCheck reads(*log);
  EXPECT_FALSE(log->Remove(300));
  EXPECT_TRUE(reads.failed() && log->read_refused() && log->Has(300));
  disk.set_opens(true);
  EXPECT_TRUE(log->Remove(300));
  EXPECT_EQ(log->state().messages, 599U);
}

TEST_P(Paging, DamageToABlockAndItsSummaryTakesOnlyItsOwnMessages) {
  for (const uint64_t seed : TestSeeds(Rounds(12U))) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    SimulatedDisk disk(seed);
    const std::unique_ptr<MessageLog> log = Open(disk);
    for (uint64_t at = 1; at < 1000; ++at)
      log->Append(SkewedSubject(random, at), at % 3 == 0 ? kSomeHeaders : "", "body", 1);
    Settle(*log);
    for (const std::string& path : FilesEndingIn(disk, ".sum")) disk.Remove(path);
    const std::vector<std::string> blocks = FilesEndingIn(disk, ".log");
    disk.Remove(blocks[2]);
    disk.Flip(blocks[4]);
    disk.Spoil(blocks[6], false);
    SimulatedDisk bare(seed);
    bare.CopyFiles(disk);
    StoredMessage message;
    for (uint64_t at = 1; at < 1000; ++at) ASSERT_TRUE(log->Read(at, message) || log->Remove(at));
    EXPECT_GT(log->pager().repairs(), 0U);
    ASSERT_NO_FATAL_FAILURE(CompareLogs(*log, *OpenUnpaged(bare), random));
  }
}

TEST_P(Paging, NoIndexShowsAnErasedOrEncryptedSubject) {
  SimulatedDisk disk(1);
  const std::unique_ptr<MessageLog> log = Open(disk);
  FillEvenly(*log, 300);
  const uint64_t secret = log->Append("secret", "", "", 1);
  FillEvenly(*log, 300);
  ASSERT_FALSE(FilesEndingIn(disk, ".manifest.sum").empty());
  EXPECT_EQ(AnyFileHas(disk, "secret"), !GetParam().encrypts);
  log->PlanErasure(secret);
  ASSERT_TRUE(log->Remove(secret) && log->Commit(true));
  disk.Crash([] { return false; });
  EXPECT_FALSE(AnyFileHas(disk, "secret"));
}

TEST_P(Paging, TheManifestFollowsTheBlocks) {
  SimulatedDisk disk(1);
  const std::unique_ptr<MessageLog> log = Open(disk);
  for (int round = 0; round < 10; ++round) {
    FillEvenly(*log, 600);
    log->RemoveBelow(log->state().last_sequence - 500);
  }
  Settle(*log);
  EXPECT_LE(FilesEndingIn(disk, ".manifest.sum").size(), 2U);
  log->RemoveBelow(UINT64_MAX);
  Settle(*log);
  EXPECT_TRUE(FilesEndingIn(disk, ".sum").empty());
}

INSTANTIATE_TEST_SUITE_P(Encodings, Paging,
                         testing::Values(kPlainLog, kCompressedLog, kEncryptedLog),
                         testing::PrintToStringParamName());

TEST(SequenceBitmap, AnswersLikeASet) {
  for (const uint64_t seed : TestSeeds(Rounds(20U))) {
    base::Random random(seed);
    SequenceBitmap bitmap;
    std::vector<uint64_t> list;
    for (uint32_t at = random.Below(100), step = 1; at < 3000; at += step) {
      bitmap.Append(at);
      list.push_back(at);
      if (random.Below(300) < step) step = 1U << random.Below(2) * random.Below(9);
    }
    for (uint64_t at = 0; at < 3100; ++at) {
      const auto from = std::ranges::lower_bound(list, at);
      const auto behind = std::ranges::upper_bound(list, at);
      ASSERT_EQ(bitmap.CountFrom(at), static_cast<uint64_t>(list.end() - from));
      ASSERT_EQ(bitmap.Next(at).value_or(9999), from == list.end() ? 9999 : *from);
      ASSERT_EQ(bitmap.Previous(at).value_or(9999), behind == list.begin() ? 9999 : behind[-1]);
    }
  }
}

}  // namespace
}  // namespace martlet::store
