// Logs that are compressed, encrypted, converted or erased from.
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "base/random.h"
#include "encodings.h"
#include "fresh_seeds.h"
#include "rounds.h"
#include "simulated_disk.h"
#include "store/block_conversion.h"
#include "store/checkpoint.h"
#include "store/frame.h"
#include "store/journal.h"
#include "store/log_cut.h"
#include "store/message_log.h"
#include "store/store_format.h"

namespace martlet::store {
namespace {

constexpr size_t kEncodedBlockBytes = size_t{64} << 10;

std::string OrderOf(uint64_t sequence) {
  return R"({"order":)" + std::to_string(sequence * 7919 % 100'000) +
         R"(,"customer":"secret-customer","status":"shipped","currency":"EUR","items":)" +
         std::to_string(sequence % 9) + "}";
}

void AppendOrders(MessageLog& log, uint64_t count) {
  for (; count > 0; --count) {
    const uint64_t sequence = log.state().last_sequence + 1;
    log.Append("secret-subject", sequence % 3 == 0 ? "secret-header" : "", OrderOf(sequence),
               static_cast<int64_t>(sequence * 1000));
  }
}

void ExpectOrders(const MessageLog& log, const std::set<uint64_t>& removed = {}) {
  StoredMessage message;
  for (uint64_t at = log.state().last_sequence; at > 0; --at) {
    ASSERT_EQ(log.Read(at, message), !removed.contains(at)) << at;
    if (removed.contains(at)) continue;
    ASSERT_EQ(message.subject, "secret-subject");
    ASSERT_EQ(message.payload(), (at % 3 == 0 ? "secret-header" : "") + OrderOf(at));
    ASSERT_EQ(message.time_ns, static_cast<int64_t>(at * 1000));
  }
}

// Compression leaves the first occurrence of a text as it is, but hardly that of each of many.
std::string NoiseOf(uint64_t seed, size_t bytes) {
  base::Random random(seed);
  std::string noise;
  while (noise.size() < bytes) noise.push_back(static_cast<char>(random.Below(256)));
  return noise;
}

void ReclaimAll(MessageLog& log) {
  log.FindWaste(true);
  do {
    ASSERT_TRUE(log.Commit(true));
  } while (log.is_untidy());
}

class EncodedLog : public testing::TestWithParam<Encoding> {
 protected:
  std::unique_ptr<MessageLog> Open(LoadReport* report = nullptr) {
    return GetParam().Open(disk_, kEncodedBlockBytes, report);
  }
  SimulatedDisk disk_{1};
};

INSTANTIATE_TEST_SUITE_P(All, EncodedLog,
                         testing::Values(kPlainLog, kCompressedLog, kEncryptedLog,
                                         kCompressedAesLog),
                         [](const auto& one) { return one.param.name; });

TEST_P(EncodedLog, ReadsAndCountsLikeAPlainOne) {
  SimulatedDisk plain_disk(1);
  const auto plain = kPlainLog.Open(plain_disk, kEncodedBlockBytes);
  auto log = Open();
  AppendOrders(*plain, 2000);
  AppendOrders(*log, 2000);
  ExpectOrders(*log);
  ASSERT_TRUE(log->Commit(true));
  ExpectOrders(*log);
  log = Open();
  ExpectOrders(*log);
  EXPECT_EQ(log->state().bytes, plain->state().bytes);
  EXPECT_EQ(AnyFileHas(disk_, "secret"), !GetParam().encrypts);
}

TEST_P(EncodedLog, KeepsMessagesOfAnySize) {
  const std::vector<std::string> bodies = {"",
                                           NoiseOf(1, kFrameBytes - 41),
                                           NoiseOf(2, kFrameBytes),
                                           std::string(size_t{5} << 20, 'x'),
                                           NoiseOf(3, 100'000),
                                           "last"};
  auto log = Open();
  for (const std::string& body : bodies) log->Append("s", "", body, -5);
  ASSERT_TRUE(log->Commit(true));
  log = Open();
  StoredMessage message;
  for (size_t i = 0; i < bodies.size(); ++i) {
    ASSERT_TRUE(log->Read(i + 1, message)) << i;
    EXPECT_TRUE(message.body == bodies[i]) << i;
  }
}

TEST_P(EncodedLog, ReturnsTheSpaceOfRemovedMessagesAfterAStart) {
  auto log = Open();
  for (uint64_t i = 1; i <= 600; ++i) {
    log->Append("s", "", NoiseOf(i, 300) + std::string(700, ' '), 1);
  }
  ASSERT_TRUE(log->Commit(true));
  const uint64_t before = disk_.bytes();
  log = Open();  // from summaries
  for (uint64_t i = 1; i <= 600; ++i) {
    if (i % 5 != 0) log->Remove(i);
  }
  ReclaimAll(*log);
  EXPECT_LT(disk_.bytes(), before / 4);
  const uint64_t written = disk_.written();
  ReclaimAll(*Open());
  EXPECT_EQ(disk_.written(), written) << "a tidy log is left alone";
}

TEST_P(EncodedLog, ErasesFromEveryKindOfBlock) {
  constexpr uint64_t kMessages = 150;
  auto log = Open();
  for (uint64_t i = 1; i <= kMessages; ++i) {
    log->Append("only." + std::to_string(i) + ".", "", NoiseOf(i, i == 70 ? 70'000 : 1000), 1);
  }
  ASSERT_TRUE(log->Commit(true));
  uint64_t left = kMessages;
  // In a full block, alone in its block, in the last block, the very last and the very first.
  for (const uint64_t sequence : {20, 70, 140, 150, 1}) {
    const std::string part = NoiseOf(sequence, 500).substr(400);
    ASSERT_EQ(AnyFileHas(disk_, part), !GetParam().encrypts);
    const uint64_t before = disk_.bytes();
    log->PlanErasure(sequence);
    ASSERT_TRUE(log->Remove(sequence));
    ASSERT_TRUE(log->Commit(false));
    EXPECT_TRUE(log->is_erased());
    disk_.Crash();
    EXPECT_LT(disk_.bytes(), before - 800);
    EXPECT_FALSE(AnyFileHas(disk_, part)) << sequence;
    EXPECT_FALSE(AnyFileHas(disk_, "only." + std::to_string(sequence) + ".")) << sequence;
    log = Open();
    EXPECT_EQ(log->state().messages, --left);
    EXPECT_EQ(log->state().last_sequence, kMessages);
  }
}

TEST_P(EncodedLog, ErasesBesideDamage) {
  auto log = Open();
  for (uint64_t i = 1; i <= 100; ++i) log->Append("s", "", NoiseOf(i, 1000), 1);
  ASSERT_TRUE(log->Commit(true));
  ASSERT_TRUE(disk_.Open("d/00000000000000000001.log", Disk::Mode::kExisting)->Write(500, "oops"));
  log->PlanErasure(50);
  log->Remove(50);
  ASSERT_TRUE(log->Commit(true));
  EXPECT_TRUE(log->is_erased());
  EXPECT_FALSE(AnyFileHas(disk_, NoiseOf(50, 500).substr(400)));
  LoadReport report;
  StoredMessage message;
  log = Open(&report);
  EXPECT_TRUE(log->Read(49, message));
  ASSERT_FALSE(report.lost.empty());
  EXPECT_EQ(report.lost.front(), 1U);
}

TEST_P(EncodedLog, TriesAFailedErasureAgain) {
  const auto log = Open();
  for (uint64_t i = 1; i <= 3; ++i) log->Append("s", "", NoiseOf(i, 100), 1);
  log->PlanErasure(2);
  log->Remove(2);
  disk_.set_fault([](const std::string& path) { return path.ends_with(".log.new"); });
  ASSERT_TRUE(log->Commit(true));
  EXPECT_FALSE(log->is_erased());
  disk_.Heal();
  ReclaimAll(*log);
  EXPECT_TRUE(log->is_erased());
  EXPECT_FALSE(AnyFileHas(disk_, NoiseOf(2, 100)));
}

TEST_P(EncodedLog, ReportsAllThatDamageHides) {
  for (const uint64_t seed : TestSeeds(Rounds(20U))) {
    SimulatedDisk disk(seed);
    auto log = GetParam().Open(disk, kEncodedBlockBytes);
    AppendOrders(*log, 700);
    ASSERT_TRUE(log->Commit(true));
    ASSERT_TRUE(disk.Remove("d/00000000000000000001.sum"));
    disk.Flip("d/00000000000000000001.log");
    LoadReport report;
    log = GetParam().Open(disk, kEncodedBlockBytes, &report);
    ASSERT_FALSE(report.unreadable);
    EXPECT_LE(report.lost.size(), GetParam().compresses ? 200U : 1U);
    ExpectOrders(*log, {report.lost.begin(), report.lost.end()});
  }
}

TEST_P(EncodedLog, AssignsSequencesAgainAfterACutBack) {
  auto log = Open();
  log->KeepOrder();
  for (uint64_t i = 1; i <= 10; ++i) log->Append("s", "", NoiseOf(i, 1000), 1);
  ASSERT_TRUE(log->Commit(false));
  ASSERT_TRUE(disk_.Open(disk_.Files().front(), Disk::Mode::kExisting)->Write(3500, "oops"));
  log = std::make_unique<MessageLog>(std::make_unique<BlockFiles>(disk_, "d", 7), uint64_t{1});
  log->KeepOrder();
  log->Load();
  StoredMessage message;
  ASSERT_TRUE(log->Read(5, message));
  ASSERT_TRUE(log->CutBack());
  for (uint64_t i = 4; i <= 5; ++i) ASSERT_EQ(log->Append("s", "", "again", 1), i);
  ASSERT_TRUE(log->Read(5, message));
  EXPECT_EQ(message.body, "again");
}

TEST(Compression, ShrinksSmallMessagesAndCanBeSwitched) {
  SimulatedDisk disk(1);
  auto log = kPlainLog.Open(disk, kEncodedBlockBytes);
  AppendOrders(*log, 3000);
  ReclaimAll(*log);
  const uint64_t plain = disk.bytes();
  EXPECT_TRUE(disk.IsMissing(kFormatFile));

  log->set_compresses(true);
  ReclaimAll(*log);
  EXPECT_LT(disk.bytes(), plain / 4);
  std::string format;
  ASSERT_TRUE(disk.ReadIfPresent(kFormatFile, 16, format));
  EXPECT_EQ(ParseFormat(format), Format::kEncoded);

  log = kPlainLog.Open(disk, kEncodedBlockBytes);
  AppendOrders(*log, 1000);
  std::set<uint64_t> removed;
  for (uint64_t at = 2; at < 1500; ++at) {
    if (at % 10 != 0 && log->Remove(at)) removed.insert(at);
  }
  ReclaimAll(*log);
  ExpectOrders(*kPlainLog.Open(disk, kEncodedBlockBytes), removed);
}

TEST(Encryption, AnotherKeyIsNotDamage) {
  SimulatedDisk disk(1);
  {
    const auto log = kEncryptedLog.Open(disk, kEncodedBlockBytes);
    AppendOrders(*log, 1000);
    ASSERT_TRUE(log->Commit(true));
  }
  ASSERT_TRUE(Checkpoint(disk, "d/c").SaveTwice("text"));
  const uint64_t written = disk.written();
  for (const bool has_key : {false, true}) {
    disk.set_cipher(has_key ? Cipher::Create({9}, Algorithm::kChaCha20Poly1305) : nullptr);
    MessageLog log(std::make_unique<BlockFiles>(disk, "d", 7), 1);
    const LoadReport report = log.Load();
    EXPECT_TRUE(report.unreadable && report.locked);
    Checkpoint checkpoint(disk, "d/c");
    std::string text;
    EXPECT_FALSE(checkpoint.Load(text));
    EXPECT_TRUE(checkpoint.refused());
    EXPECT_FALSE(checkpoint.Save("other", true));
  }
  EXPECT_EQ(disk.written(), written);
}

TEST(Encryption, CoversTheJournal) {
  SimulatedDisk disk(1);
  Journal journal(disk, 1);
  const auto log = kEncryptedLog.Open(disk, kEncodedBlockBytes);
  log->UseJournal(journal);
  AppendOrders(*log, 5);
  Checkpoint checkpoint(disk, "d/c");
  ASSERT_TRUE(log->Stage() && checkpoint.Stage("secret" + std::string(9000, ' '), journal));
  ASSERT_TRUE(journal.Commit() && log->Apply(true) && checkpoint.Apply());
  checkpoint.StageChange("secret");
  ASSERT_TRUE(journal.Commit() && checkpoint.Apply());
  EXPECT_FALSE(disk.IsMissing("journal/0"));
  EXPECT_FALSE(AnyFileHas(disk, "secret"));
}

TEST(Encryption, AConversionSurvivesEveryCrash) {
  constexpr size_t kSmallBlockBytes = 4096;
  const std::string long_text = "secret" + std::string(9000, ' ');
  SimulatedDisk original(1);
  {
    const auto log = kCompressedLog.Open(original, kSmallBlockBytes);
    AppendOrders(*log, 60);
    ASSERT_TRUE(log->Commit(true));
    log->set_compresses(false);
    AppendOrders(*log, 60);
    ASSERT_TRUE(log->Remove(5) && log->Remove(120) && log->Commit(true));
    Checkpoint checkpoint(original, "d/c");
    ASSERT_TRUE(checkpoint.SaveTwice(long_text + long_text) && checkpoint.Save(long_text, false) &&
                checkpoint.SaveChange("secret change"));
    std::string text;
    ASSERT_TRUE(Checkpoint(original, "d/c").Load(text));  // which syncs it
  }
  bool converted = false;
  for (int64_t calls = 0; !converted; ++calls) {
    SimulatedDisk disk(static_cast<uint64_t>(calls) + 1);
    disk.CopyFiles(original);
    const auto convert = [&] {
      kEncryptedLog.Unlock(disk);
      return EncryptBlocks(std::make_unique<BlockFiles>(disk, "d", 7)) &&
             Checkpoint(disk, "d/c").Encrypt() && disk.SyncDirectory("d");
    };
    disk.FailAfter(calls);
    converted = convert();
    disk.Crash();
    disk.Heal();
    ASSERT_TRUE(converted || convert()) << calls;
    ASSERT_FALSE(AnyFileHas(disk, "secret")) << calls;
    const auto log = kEncryptedLog.Open(disk, kSmallBlockBytes);
    ASSERT_EQ(log->state().last_sequence, 120U);
    ExpectOrders(*log, {5, 120});
    std::string text;
    std::vector<std::string> changes;
    ASSERT_TRUE(Checkpoint(disk, "d/c").Load(text, &changes));
    ASSERT_EQ(text, long_text);
    ASSERT_EQ(changes, std::vector<std::string>{"secret change"});
  }
}

TEST(Encryption, AReplicaIsCutBackAlthoughItsTornLogWasConverted) {
  SimulatedDisk disk(1);
  {
    const auto log = kPlainLog.Open(disk, kEncodedBlockBytes / 16);
    AppendOrders(*log, 2);
    ASSERT_TRUE(log->Commit(true));
    const std::string first = disk.Files().front();
    std::string synced;
    ASSERT_TRUE(disk.ReadIfPresent(first, SIZE_MAX, synced));
    AppendOrders(*log, 60);
    ASSERT_TRUE(log->Commit(false));
    disk.Truncate(first, synced.size());  // a power cut has kept only the later blocks
  }
  kEncryptedLog.Unlock(disk);
  ASSERT_TRUE(EncryptBlocks(std::make_unique<BlockFiles>(disk, "d", 7)));
  BlockFiles files(disk, "d", 7);
  ASSERT_TRUE(CutLog(files, 2));
  EXPECT_EQ(kEncryptedLog.Open(disk, kEncodedBlockBytes / 16)->state().last_sequence, 2U);
}

TEST(Erasure, TheMarksThatItLeavesHideNoDamageBeforeThem) {
  SimulatedDisk disk(1);
  {
    const auto log = kPlainLog.Open(disk, kEncodedBlockBytes);
    AppendOrders(*log, 4);
    ASSERT_TRUE(log->Commit(true));
    log->PlanErasure(4);
    log->Remove(4);
    ASSERT_TRUE(log->Commit(true) && log->is_erased());
    AppendOrders(*log, 2);
    ASSERT_TRUE(log->Commit(true));
  }
  const std::string block = disk.Files().front();
  std::string text;
  ASSERT_TRUE(disk.ReadIfPresent(block, SIZE_MAX, text));
  ASSERT_TRUE(disk.Open(block, Disk::Mode::kExisting)->Write(text.find(OrderOf(3)), "oops"));
  LoadReport report;
  EXPECT_EQ(kPlainLog.Open(disk, kEncodedBlockBytes, &report)->state().last_sequence, 6U);
  EXPECT_EQ(report.lost, (std::vector<uint64_t>{3, 4}));
}

TEST(Compression, TornMarksBehindACompressedBlockCostAReplicaNoSequences) {
  SimulatedDisk disk(1);
  std::string first;
  {
    const auto log = kCompressedLog.Open(disk, kEncodedBlockBytes / 16);
    AppendOrders(*log, 60);
    ReclaimAll(*log);
    for (const uint64_t sequence : {1, 2, 3}) log->Remove(sequence);
    ASSERT_TRUE(log->Commit(false));
    first = disk.Files().front();
  }
  std::string text;
  ASSERT_TRUE(disk.ReadIfPresent(first, SIZE_MAX, text));
  ASSERT_EQ(ReadMark(FindRecords(text, 7).front()), Mark::kPacked);
  disk.Truncate(first, text.size() - 4);
  BlockFiles files(disk, "d", 7);
  ASSERT_TRUE(CutLog(files, 5));
  LoadReport report;
  const auto log = kCompressedLog.Open(disk, kEncodedBlockBytes / 16, &report);
  EXPECT_EQ(report.lost_count, 0U);
  EXPECT_GT(log->state().last_sequence, 5U);
  ExpectOrders(*log, {1, 2});
}

TEST(Compression, AReplicaThatCutsACompressedBlockNoticesItsLostEnd) {
  SimulatedDisk disk(1);
  {
    const auto log = kCompressedLog.Open(disk, kEncodedBlockBytes / 16);
    AppendOrders(*log, 60);
    ReclaimAll(*log);
  }
  disk.Truncate(disk.Files().front(), RecordBytes({}, {}, {}));
  BlockFiles files(disk, "d", 7);
  ASSERT_TRUE(CutLog(files, 2));
  LoadReport report;
  kCompressedLog.Open(disk, kEncodedBlockBytes / 16, &report);
  EXPECT_TRUE(report.has_lost_inside);
  EXPECT_EQ(report.lost, (std::vector<uint64_t>{1, 2}));
}

TEST(Encryption, AConversionHidesDamagedBytesAndKeepsTheLoss) {
  SimulatedDisk disk(1);
  {
    const auto log = kPlainLog.Open(disk, kEncodedBlockBytes);
    AppendOrders(*log, 10);
    ASSERT_TRUE(log->Commit(true));
  }
  ASSERT_TRUE(disk.Open(disk.Files().front(), Disk::Mode::kExisting)->Write(250, "oops"));
  ASSERT_TRUE(disk.Open("d/c.a", Disk::Mode::kNew)->Write(0, "a secret that has no checksum"));
  kEncryptedLog.Unlock(disk);
  ASSERT_TRUE(EncryptBlocks(std::make_unique<BlockFiles>(disk, "d", 7)));
  ASSERT_TRUE(Checkpoint(disk, "d/c").Encrypt());
  EXPECT_FALSE(AnyFileHas(disk, "secret"));
  LoadReport report;
  ExpectOrders(*kEncryptedLog.Open(disk, kEncodedBlockBytes, &report), {2});
  EXPECT_EQ(report.lost, std::vector<uint64_t>{2});
  std::string text;
  EXPECT_FALSE(Checkpoint(disk, "d/c").Load(text));
}

}  // namespace
}  // namespace martlet::store
