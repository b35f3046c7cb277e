// The decisions and the format of offloading. The simulator runs the rest.
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "jetstream/offload/listed_folder.h"
#include "jetstream/offload/object_format.h"
#include "jetstream/offload/offload_plan.h"
#include "jetstream/offload/offload_room.h"
#include "jetstream/offload/read_runs.h"
#include "store/log_stubs.h"

namespace martlet::jetstream {
namespace {

TEST(OffloadObject, OpensOnlyUnchangedAtItsOwnPlace) {
  const std::string key = NewObjectKey();
  const std::string body(400, 'x');
  ObjectBuilder builder(7, 1000);
  for (const uint64_t sequence : {3U, 9U, 10U, 11U}) builder.Add({sequence, 1, "s", "h", body});
  std::vector<std::string> parts = builder.Seal(key, true);
  OffloadObject object = builder.object();
  ObjectIndex index;
  ASSERT_TRUE(OpenIndex(key, object, parts.back(), index));
  ASSERT_EQ(index.size(), 2);
  ObjectChunk chunk;
  ASSERT_TRUE(OpenChunk(key, object, index[0], parts[0], chunk));
  store::StoredMessage message;
  for (uint64_t at = 0; at < 12; ++at) EXPECT_EQ(chunk.Find(at, message), at == 3 || at == 9);
  EXPECT_EQ(message.payload(), "h" + body);
  EXPECT_FALSE(OpenChunk(key, object, index[0], parts[1], chunk));
  EXPECT_FALSE(OpenChunk(NewObjectKey(), object, index[0], parts[0], chunk));
  ++object.id;
  EXPECT_FALSE(OpenChunk(key, object, index[0], parts[0], chunk));
}

TEST(OffloadPlan, TakesWholeOldBlocksWithinItsMemory) {
  constexpr size_t kBlock = 1 << 20;
  store::MessageLog log;
  for (int count = 0; count < 50; ++count) log.Append("s", "", std::string(100'000, 'x'), 1);
  const store::LogBlocks& blocks = store::LogStubs(log).blocks();
  const auto plan = [&](uint64_t up_to, const UploadLimits& limits, uint64_t old) {
    return PlanUploads(blocks, up_to, limits, [&](uint64_t sequence) { return sequence <= old; });
  };
  using Ranges = std::vector<UploadRange>;
  EXPECT_EQ(plan(4, {1, 2 * kBlock, 4}, 39), (Ranges{{5, 20}, {21, 30}}));
  EXPECT_EQ(plan(0, UploadLimits::Of(kBlock, 0, 3 * kBlock, 4), 50), (Ranges{{1, 30}}));
  EXPECT_EQ(plan(0, UploadLimits::Of(kBlock, 5000, SIZE_MAX, 4), 50), Ranges());
  EXPECT_EQ(plan(50, {1, kBlock, 4}, 50), Ranges());
  EXPECT_EQ(plan(39, {9 * kBlock, 16 * kBlock, 4}, 40), (Ranges{{40, 40}}));
  log.Remove(12);
  EXPECT_EQ(MessagesLeft(blocks, {5, 25}), 20);
}

TEST(OffloadReadRuns, ReadAheadAsFarAsAReaderIsFast) {
  const auto farthest = [](uint64_t step, uint64_t pause_ms, size_t room, bool is_trimmed = false) {
    ReadRuns runs;
    size_t most = 0;
    for (uint64_t at = 1; at < 500; ++at)
      most = std::max(most, runs.OnChunk(at * step, at * step - 1, is_trimmed ? at * step : 1, room,
                                         at * pause_ms));
    return most;
  };
  EXPECT_EQ(farthest(50, 1, 1000), 0);
  EXPECT_EQ(farthest(1, 3000, 1000), 1);
  EXPECT_GT(farthest(1, 1, 1000), 300);
  EXPECT_EQ(farthest(1, 1, 40), 20);
  EXPECT_GT(farthest(50, 200, 1000, true), 50);
}

TEST(OffloadReadRuns, LeaveRoomForANewReaderBesideAFastOne) {
  ReadRuns runs;
  for (uint64_t at = 100; at < 3000; ++at) runs.OnChunk(at, at - 1, 1, 1000, 0);
  runs.OnChunk(1, 0, 1, 1000, 0);
  EXPECT_GE(runs.OnChunk(2, 1, 1, 1000, 30), 4);
}

TEST(OffloadScatteredReads, GrowOnlyWhileAConsumerKeepsWaitingForNewMessages) {
  ScatteredReads reads;
  EXPECT_EQ(reads.OnWait("c", 1, 0), 4);
  EXPECT_EQ(reads.OnWait("c", 1, 25), 4);
  for (uint64_t at = 2; at < 9; ++at) reads.OnWait("c", at, at * 50);
  EXPECT_EQ(reads.OnWait("c", 9, 450), 64);
  EXPECT_EQ(reads.OnWait("other", 9, 450), 4);
  EXPECT_EQ(reads.OnWait("c", 10, 5000), 4);
  EXPECT_EQ(reads.readers(), 1);
}

TEST(OffloadRoom, IsShortAtThreeQuartersOfTheTightestBound) {
  EXPECT_EQ((OffloadRoom{100, 70, 0, 70, 999}.Level()), RoomLevel::kEnough);
  for (const OffloadRoom& room :
       {OffloadRoom{100, 76, 0, 76, 999}, OffloadRoom{100, 90, 0, 30, 999},
        OffloadRoom{100, 30, 60, 30, 999}, OffloadRoom{100, 30, 0, 30, 10},
        OffloadRoom{100, 101, 0, 101, 999}})
    EXPECT_EQ(room.Level(), RoomLevel::kShort);
  EXPECT_EQ((OffloadRoom{100, 41, 60, 41, 999}.Level()), RoomLevel::kExhausted);
}

TEST(OffloadFolder, IsConvertedOnlyWithAnOwnClaimAndNoOther) {
  const OffloadFolder folder = {"a", "", {0x1a, 0x2b}};
  EXPECT_EQ(UncontestedClaim({"claim-1a", "claim-2b", "notes", "claim-3/../x"}, folder).value(),
            0x2b);
  EXPECT_EQ(UncontestedClaim({"claim-1a"}, folder).value(), 0x1a);
  EXPECT_EQ(UncontestedClaim({"claim-1a", "claim-2b"}, {"a", "", {0x2b, 0x1a}}).value(), 0x1a);
  for (const char* const other : {"claim-3", "claim-2b0", kPermanentClaim}) {
    EXPECT_FALSE(UncontestedClaim({"claim-2b", other}, folder).has_value());
    EXPECT_FALSE(UncontestedClaim({other, "claim-2b"}, folder).has_value());
  }
  EXPECT_FALSE(UncontestedClaim({"data-1-2-3"}, folder).has_value());
}

TEST(OffloadFolder, HasAbandonedOnlyTheUploadsOfItsRecordedOwner) {
  OffloadFolder folder = {
      .name = "a", .key = "", .claims = {1}, .manifest = ManifestRecord{.owner = 9}};
  const OffloadObject used = {1, 5, UploadId(9, 1)};
  const OffloadObject dropped = {6, 7, UploadId(9, 2)};
  const std::string own = ObjectName({8, 9, UploadId(9, 3)});
  OffloadState state;
  state.Apply({folder, {}, {used, dropped}}, 10, true);
  state.Apply({folder, {dropped.id}}, 10, true);
  EXPECT_EQ(state.removals(), std::vector{ObjectName(dropped)});
  const std::vector<std::string> names = {ObjectName(used),
                                          ObjectName(dropped),
                                          own,
                                          own + "/../x",
                                          ObjectName({8, 9, UploadId(8, 3)}),
                                          ManifestPartName(4, 1),
                                          ManifestPartName(5, 1),
                                          kManifestName,
                                          kPermanentClaim,
                                          "claim-2"};
  EXPECT_EQ(AbandonedUploads(names, state), std::vector{own});
  EXPECT_EQ(ObsoleteFiles(names, folder, 5),
            (std::vector<std::string>{ManifestPartName(4, 1), "claim-2"}));
}

TEST(OffloadState, KeepsAnObjectWhoseRowIsReplaced) {
  const OffloadFolder folder = {"a", "", {1}};
  const OffloadObject before = {.first = 1, .last = 5, .id = 7, .removals_id = 1};
  OffloadObject after = before;
  after.removals_id = 2;
  OffloadState state;
  state.Apply({folder, {}, {before}}, 10, true);
  state.OnErased(3);
  state.Apply({folder, {7}, {after}}, 10, true);
  EXPECT_TRUE(state.has_erased());
  EXPECT_EQ(state.removals(), std::vector{RemovalsName(before)});
}

TEST(OffloadState, StaysThatOfTheOriginalWhileACopyReplaysItsLog) {
  OffloadState original;
  original.Apply({{"a", "", {1}}, {}, {{1, 5, 7}}}, 10, true);
  EXPECT_EQ(original.saved_up_to(), 0);
  original.OnErased(3);
  OffloadState copy(original.Record());
  EXPECT_TRUE(copy.has_erased());
  copy.Apply({{"a", "", {1, 2}}}, 20, false);
  EXPECT_EQ(copy.store(), 10);
  copy.Apply({{"a", "", {3}}}, 20, true);
  EXPECT_EQ(copy.store(), 20);
  EXPECT_TRUE(OffloadState(OffloadRecord{{"a", "", {1}}, "!"}).is_malformed());
}

}  // namespace

}  // namespace martlet::jetstream
