// A journal whose writes end in any order.
#include <gtest/gtest.h>

#include "base/fiber.h"
#include "fresh_seeds.h"
#include "store/journal.h"
#include "watched_disk.h"

namespace martlet::store {
namespace {

// Each commit appends the same piece to two files, and leaves it to the journal to write them.
class OverlappingJournal final : private Journal::Pace {
 public:
  static constexpr size_t kPieceBytes = 400;

  explicit OverlappingJournal(uint64_t seed) : disk(seed), random(seed) {
    disk.wait = [] {};
    disk.write_durably = [this](File& file, uint64_t offset, std::string_view bytes) {
      Request request = {file, offset, bytes};
      requests_.push_back(&request);
      most_in_flight = std::max(most_in_flight, requests_.size());
      request.ended.Wait();
      return request.is_durable;
    };
    for (const char* const path : {"a", "b"})
      EXPECT_TRUE(disk.Open(path, Disk::Mode::kNew)->Sync());
    EXPECT_TRUE(disk.SyncDirectory("."));
    journal.set_pace(this);
  }
  ~OverlappingJournal() override { EndAll(); }

  static std::string Pieces(size_t begin, size_t end) {
    std::string all;
    for (size_t i = begin; i < end; ++i) all.append(kPieceBytes, static_cast<char>('A' + i % 50));
    return all;
  }
  void Commit() {
    Start([this, index = begun++] {
      const std::string piece = Pieces(index, index + 1);
      for (const char* const path : {"a", "b"}) journal.Add(path, index * kPieceBytes, piece, true);
      const bool durable = journal.Commit([&](bool is_durable) {
        for (const char* const path : {"a", "b"}) {
          if (is_durable) WriteIfPresent(disk, path, index * kPieceBytes, piece);
        }
      });
      durable ? acknowledged = std::max(acknowledged, index + 1) : ++refused;
    });
  }
  void Start(std::function<void()> run) {
    fibers_.Start(this, std::move(run));
    Run();
  }
  /// Afterwards there are zeros for more batches.
  void Warm() {
    for (int i = 0; i < 16; ++i) {
      Commit();
      EndAll();
    }
  }
  size_t in_flight() const { return requests_.size(); }
  void End(size_t at, bool is_durable = true) {
    Request& request = *requests_.at(at);
    requests_.erase(requests_.begin() + static_cast<ptrdiff_t>(at));
    is_durable ? (void)(request.file.Write(request.offset, request.bytes) && request.file.Sync())
               : Tear(request);
    request.is_durable = is_durable;
    request.ended.WakeAll();
    Run();
  }
  void EndAll() {
    while (in_flight() > 0) End(0);
  }
  /// Leaves in `after` what a power cut would.
  void CutPower(SimulatedDisk& after) {
    for (Request* const request : requests_) Tear(*request);
    after.CopyFiles(disk.files);
    after.Crash([] { return false; });
  }

  WatchedDisk disk;
  base::Random random;
  Journal journal{disk, 1, 64 * kPageBytes};
  size_t begun = 0;
  size_t acknowledged = 0;
  size_t refused = 0;
  size_t most_in_flight = 0;

 private:
  struct Request {
    File& file;
    uint64_t offset = 0;
    std::string_view bytes;
    bool is_durable = false;
    base::FiberQueue ended = {};
  };

  bool IsAllowed() override { return true; }
  bool Claim() override { return true; }
  void OnWrite() override {}
  void Run() {
    while (fibers_.has_ready()) fibers_.RunReady([] { return true; });
  }
  void Tear(const Request& request) {
    constexpr size_t kSectorBytes = 512;
    const uint32_t one_in = 1U << random.Below(7);  // is lost
    for (size_t at = 0; at < request.bytes.size(); at += kSectorBytes) {
      if (random.Below(one_in) == 0) continue;
      EXPECT_TRUE(request.file.Write(request.offset + at, request.bytes.substr(at, kSectorBytes)));
    }
    EXPECT_TRUE(request.file.Sync());
  }

  base::Fibers fibers_{[] {}};
  std::vector<Request*> requests_;
};

std::string ContentOf(Disk& disk, const std::string& path) {
  std::string text;
  EXPECT_TRUE(disk.ReadIfPresent(path, SIZE_MAX, text));
  return text;
}

TEST(JournalOverlap, CommitsEndInTheirOrder) {
  OverlappingJournal one(1);
  one.Warm();
  for (int i = 0; i < 6; ++i) one.Commit();
  ASSERT_EQ(one.in_flight(), Journal::kFlightsMax);
  one.End(1);
  EXPECT_EQ(one.acknowledged, 16U);
  one.End(0);
  EXPECT_EQ(one.acknowledged, 18U);
  EXPECT_EQ(one.in_flight(), 3U) << "the last two share a batch";
}

TEST(JournalOverlap, AFailedWriteIsRepeatedWithThoseBehindIt) {
  OverlappingJournal one(1);
  one.Warm();
  for (int i = 0; i < 3; ++i) one.Commit();
  one.End(0, false);
  one.End(0);
  one.End(0);
  EXPECT_EQ(one.acknowledged, 16U);
  ASSERT_EQ(one.in_flight(), 1U);
  one.End(0);
  EXPECT_EQ(one.acknowledged, 19U);
}

TEST(JournalOverlap, EndlessCommitsDoNotStarveARevocation) {
  OverlappingJournal one(1);
  one.Warm();
  one.Commit();
  one.Commit();
  bool is_released = false;
  one.Start([&] { is_released = one.journal.Release("a"); });
  for (int i = 0; i < 3; ++i) {
    one.Commit();
    one.End(0);
  }
  EXPECT_TRUE(is_released);
}

TEST(JournalOverlap, ABadSectorCostsAnOverlappingBatchNothing) {
  OverlappingJournal one(1);
  one.Warm();
  one.Commit();
  one.Commit();
  one.EndAll();
  for (size_t at = 17 * kPageBytes; at < 19 * kPageBytes; at += 512) {
    SimulatedDisk after(1);
    one.CutPower(after);
    ASSERT_TRUE(after.Open("journal/0", Disk::Mode::kExisting)->Write(at, std::string(512, 'x')));
    ASSERT_TRUE(Journal::Recover(after));
    EXPECT_EQ(ContentOf(after, "a"), OverlappingJournal::Pieces(0, 18)) << at;
  }
}

TEST(JournalOverlap, RowsOfAnEarlierGenerationDoNotCompleteATornBatch) {
  for (size_t path_bytes = 1; path_bytes < 600; ++path_bytes) {
    std::array<std::string, 2> pages;
    for (const uint32_t generation : {0U, 1U}) {
      JournalBatch batch;
      batch.Add(std::string(path_bytes, 'p'), generation, std::to_string(generation));
      batch.EncodeWhole(generation, kPageBytes, generation, pages[generation]);
    }
    const std::string before(kPageBytes, '\0');
    ASSERT_EQ(JournalBatch::FindAll(before + pages[1], 1).size(), 2U);
    const std::string torn = pages[0].substr(0, 512) + pages[1].substr(512, kPageBytes - 512);
    ASSERT_TRUE(JournalBatch::FindAll(before + torn, 1).empty()) << path_bytes;
  }
}

TEST(JournalOverlap, AReplayInUseLeavesOutWhatWasRefused) {
  OverlappingJournal one(1);
  one.Warm();
  for (int i = 0; i < 3; ++i) one.Commit();
  one.End(2);
  one.End(0);
  one.End(0, false);
  one.End(0, false);
  ASSERT_EQ(one.refused, 2U);
  one.journal.Distrust();
  one.Start([&] { EXPECT_TRUE(one.journal.Close()); });
  EXPECT_EQ(ContentOf(one.disk, "a"), OverlappingJournal::Pieces(0, 17));
}

TEST(JournalOverlap, APowerCutLeavesWholeCommitsAndAllThatWereAcknowledged) {
  size_t most_in_flight = 0;
  for (const uint64_t seed : TestSeeds(300)) {
    OverlappingJournal one(seed);
    // A refused commit would leave a hole, which only its owner fills.
    for (uint32_t steps = one.random.Below(250); steps > 0 && one.refused == 0; --steps) {
      const auto in_flight = static_cast<uint32_t>(one.in_flight());
      if (in_flight > 0 && one.random.Below(2) == 0) {
        const bool fails = one.random.Below(40) == 0 && one.begun - one.acknowledged <= in_flight;
        one.End(one.random.Below(in_flight), !fails);
      } else if (one.random.Below(30) == 0) {
        one.Start([&] { one.journal.Seal(); });
      } else {
        one.Commit();
      }
    }
    if (one.refused > 0) continue;
    SimulatedDisk after(seed);
    one.CutPower(after);
    const std::optional<ReplayReport> report = Journal::Recover(after);
    ASSERT_TRUE(report) << seed;
    ASSERT_EQ(report->damaged_batches, 0U) << seed;
    const std::string found = ContentOf(after, "a");
    const size_t pieces = found.size() / OverlappingJournal::kPieceBytes;
    ASSERT_GE(pieces, one.acknowledged) << seed;
    ASSERT_TRUE(found == OverlappingJournal::Pieces(0, pieces) && found == ContentOf(after, "b"))
        << seed;
    most_in_flight = std::max(most_in_flight, one.most_in_flight);
  }
  EXPECT_EQ(most_in_flight, Journal::kFlightsMax);
}

}  // namespace
}  // namespace martlet::store
