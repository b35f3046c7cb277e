// A shared log whose batches end in any order.
#include <gtest/gtest.h>

#include "base/fiber.h"
#include "raft/shard_logs.h"
#include "raft/shared_log.h"
#include "store/store_format.h"
#include "watched_disk.h"

namespace martlet::raft {
namespace {

class ParallelLog {
 public:
  enum class Outcome : uint8_t { kDurable, kVisible, kTorn, kLost };
  static constexpr GroupId kGroups = 3;

  explicit ParallelLog(uint64_t seed) : disk(seed) {
    disk.wait = [] {};
    disk.write_durably = [this](store::File& file, uint64_t offset, std::string_view bytes) {
      Request request;
      if (base::Fiber::Current() != nullptr) {
        requests_.push_back(&request);
        request.ended.Wait();
      }
      if (request.outcome == Outcome::kTorn) bytes = bytes.substr(0, 30);
      return request.outcome != Outcome::kLost && file.Write(offset, bytes) &&
             request.outcome == Outcome::kDurable && file.Sync();
    };
    Restart();
  }
  ~ParallelLog() {
    while (in_flight() > 0) End(0, Outcome::kLost);
  }

  void Restart() {
    log.emplace(disk, tuning_, 7);
    EXPECT_TRUE(log->Load());
    log->AllowOverlap(true);
  }
  MemberLog& member(GroupId group = 0) { return *log->Open(group, 1, false); }
  /// Starts a write if the log lets it.
  void Append(GroupId group = 0) {
    MemberLog& own = member(group);
    own.entries.Append(std::make_shared<Entry>(
        Entry{own.entries.last() + 1, 1, Entry::Kind::kData, std::to_string(++count_)}));
    ++own.version;
    log->Queue(log->Open(group, 1, false));
    if (!log->is_writing() || log->MayOverlap())
      fibers_.Start(this, [this] { (void)log->Write(); });
  }
  /// Afterwards there are zeros for as many batches.
  void WriteSeven() {
    for (int i = 0; i < 7; ++i) {
      Append();
      End(0);
    }
  }
  size_t in_flight() const { return requests_.size(); }
  void End(size_t at, Outcome outcome = Outcome::kDurable) {
    requests_.at(at)->outcome = outcome;
    requests_[at]->ended.WakeAll();
    requests_.erase(requests_.begin() + static_cast<ptrdiff_t>(at));
    fibers_.RunReady([] { return true; });
  }

  store::WatchedDisk disk;
  std::optional<SharedLog> log;

 private:
  struct Request {
    Outcome outcome = Outcome::kDurable;
    base::FiberQueue ended;
  };

  const Tuning tuning_{.segment_bytes = 96 << 10};
  base::Fibers fibers_{[] {}};
  std::vector<Request*> requests_;
  uint64_t count_ = 0;
};

TEST(ParallelWrites, ABatchCountsOnlyBehindThoseBeforeIt) {
  ParallelLog one(1);
  one.WriteSeven();
  for (int i = 0; i < 6; ++i) one.Append();
  ASSERT_EQ(one.in_flight(), kBatchesInFlightMax);
  one.End(1);
  EXPECT_EQ(one.member().persisted, 7U);
  one.End(0);
  EXPECT_EQ(one.member().persisted, 9U);
  one.End(0, ParallelLog::Outcome::kTorn);
  one.End(0);
  EXPECT_EQ(one.member().persisted, 9U);
  one.Restart();
  EXPECT_FALSE(one.member().lost);
  EXPECT_EQ(one.member().entries.last(), 9U);
  EXPECT_EQ(one.member().persisted, 7U) << "no batch has called the other two durable";
}

TEST(ParallelWrites, DamageToABatchThatAnotherCallsDurableIsNoticed) {
  ParallelLog one(1);
  one.WriteSeven();
  one.Append();
  for (int i = 0; i < 2; ++i) {
    one.Append();
    one.End(0);
  }
  one.End(0);
  ASSERT_TRUE(one.disk.Open("raft/1.log", store::Disk::Mode::kExisting)
                  ->Write(7 * store::kPageBytes, "bad"));
  one.Restart();
  EXPECT_TRUE(one.member().lost);
}

TEST(ParallelWrites, TheyRaiseTheFormat) {
  ParallelLog one(1);
  one.WriteSeven();
  one.Append();
  one.Append();
  one.End(1);
  one.End(0);
  EXPECT_EQ(store::ReadFormat(one.disk), store::Format::kParallelWrites);
  one.Restart();
  EXPECT_EQ(one.member().entries.last(), 9U);
}

// Adds what has become durable.
void ExpectConfirmed(const MemberLog& member, std::vector<std::string>& confirmed) {
  ASSERT_FALSE(member.lost);
  ASSERT_EQ(member.entries.base(), 0U);
  ASSERT_GE(member.entries.last(), confirmed.size());
  for (size_t i = 0; i < confirmed.size(); ++i)
    ASSERT_EQ(member.entries.At(i + 1)->data, confirmed[i]);
  while (confirmed.size() < member.persisted)
    confirmed.push_back(member.entries.At(confirmed.size() + 1)->data);
}

TEST(ParallelWrites, FailuresKillsAndPowerCutsLoseNothingConfirmed) {
  uint64_t overlapping_crashes = 0;
  for (uint64_t seed = 0; seed < 300; ++seed) {
    ParallelLog one(seed);
    base::Random random(seed);
    std::array<std::vector<std::string>, ParallelLog::kGroups> confirmed;
    const auto end_any = [&](bool may_fail) {
      one.End(random.Below(static_cast<uint32_t>(one.in_flight())),
              static_cast<ParallelLog::Outcome>(may_fail ? random.Below(4) : 0));
    };
    for (int step = 0; step < 200; ++step) {
      if (random.Below(25) == 0) {
        overlapping_crashes += one.in_flight() > 1;
        while (one.in_flight() > 0) end_any(true);
        if (random.Below(2) == 0) one.disk.files.Crash();
        one.Restart();
      } else if (one.in_flight() > 0 && random.Below(2) == 0) {
        end_any(random.Below(15) == 0);
      } else {
        one.Append(random.Below(ParallelLog::kGroups));
      }
      for (GroupId group = 0; group < confirmed.size(); ++group)
        ASSERT_NO_FATAL_FAILURE(ExpectConfirmed(one.member(group), confirmed[group]))
            << seed << " " << step;
    }
  }
  EXPECT_GT(overlapping_crashes, 100U);
}

}  // namespace
}  // namespace martlet::raft
