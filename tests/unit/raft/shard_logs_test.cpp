// Members that move between the logs of shards, and entries with payload files.
#include "raft/shard_logs.h"

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "fresh_seeds.h"
#include "raft/shared_log.h"
#include "simulated_disk.h"
#include "store/store_format.h"

namespace martlet::raft {
namespace {

constexpr GroupId kMovedGroups = 7;

auto ByRemainder(unsigned shards) {
  return [shards](GroupId group) { return std::optional(static_cast<unsigned>(group % shards)); };
}

bool LayOutMiddle(const Entry& entry, Payload& payload) {
  payload.file = "head" + entry.data.substr(2, 100);
  payload.parts = {{2, 4, 100}};
  return true;
}

// What each member of a shard's log has.
using LoggedMembers = std::map<GroupId, std::string>;

std::string Describe(const MemberLog& member) {
  std::string text =
      member.lost ? "lost" : std::to_string(member.term) + " " + std::to_string(member.vote);
  for (uint64_t index = member.entries.base() + 1; index <= member.entries.last(); ++index)
    text += " " + member.entries.At(index)->data;
  return text;
}

// Each member votes again and gets an entry, as in a run with so many shards.
LoggedMembers RunMembers(store::Disk& disk, unsigned shards) {
  const Tuning tuning;
  LoggedMembers contents;
  for (unsigned shard = 0; shard < shards; ++shard) {
    SharedLog log(disk, tuning, shard + 1, shard);
    EXPECT_TRUE(log.Load());
    for (GroupId group = shard; group < kMovedGroups; group += shards) {
      const SharedLog::MemberPtr member = log.Open(group, 1, false);
      member->vote = ++member->term + group;
      if (group % 2 == 0) member->lay_out = LayOutMiddle;
      member->entries.Append(std::make_shared<const Entry>(
          Entry{member->entries.last() + 1, member->term, Entry::Kind::kData,
                std::string(110, static_cast<char>('a' + member->vote))}));
      log.Queue(member);
      contents[group] = Describe(*member);
    }
    EXPECT_TRUE(log.Write());
  }
  return contents;
}

LoggedMembers ReadMembers(store::Disk& disk, unsigned shards) {
  const Tuning tuning;
  LoggedMembers contents;
  for (unsigned shard = 0; shard < 5; ++shard) {
    SharedLog log(disk, tuning, 1, shard);
    EXPECT_TRUE(log.Load());
    EXPECT_FALSE(log.has_unknown_members());
    for (const SharedLog::MemberPtr& member : log.Members()) {
      EXPECT_EQ(member->group % shards, shard);
      contents[member->group] = Describe(*member);
    }
  }
  return contents;
}

TEST(ShardLogs, NoPowerCutLosesAVoteOrAnEntryOrBringsBackAnOldOne) {
  for (const uint64_t seed : TestSeeds(150, 0)) {
    SCOPED_TRACE(seed);
    base::Random random(seed);
    store::SimulatedDisk disk(seed);
    unsigned shards = 1 + random.Below(4);
    for (int round = 0; round < 5; ++round) {
      const LoggedMembers contents = RunMembers(disk, shards);
      for (bool is_done = false; !is_done;) {
        shards = 1 + random.Below(4);
        if (random.Below(4) > 0) disk.FailAfter(random.Below(90));
        is_done = DistributeLogs(disk, shards, ByRemainder(shards), random.Next()).has_value();
        random.Below(2) == 0 ? disk.Crash() : disk.Kill();
        disk.Heal();
      }
      ASSERT_EQ(ReadMembers(disk, shards), contents);
    }
  }
}

TEST(ShardLogs, MovesThatAFullDiskRefusesLeaveNoMoreWithEachTry) {
  store::SimulatedDisk disk(1);
  const LoggedMembers contents = RunMembers(disk, 1);
  disk.set_capacity(disk.bytes() + 2000);
  std::vector<std::string> files;
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    EXPECT_FALSE(DistributeLogs(disk, 2, ByRemainder(2), seed));
    if (seed == 1) files = disk.Files();
    EXPECT_EQ(disk.Files(), files);
  }
  disk.set_capacity(UINT64_MAX);
  ASSERT_TRUE(DistributeLogs(disk, 2, ByRemainder(2), 9));
  EXPECT_EQ(ReadMembers(disk, 2), contents);
}

TEST(ShardLogs, TheLogsOfFurtherShardsRaiseTheFormat) {
  store::SimulatedDisk disk(1);
  RunMembers(disk, 3);
  EXPECT_EQ(store::ReadFormat(disk), store::Format::kRaftFiles);
}

TEST(ShardLogs, ALostListMakesEveryShardDistrustMembersThatItLacks) {
  store::SimulatedDisk disk(1);
  RunMembers(disk, 1);
  for (const char* const path : {"raft/state.a", "raft/state.b"}) disk.Truncate(path, 3);
  ASSERT_TRUE(DistributeLogs(disk, 2, ByRemainder(2), 1));
  const Tuning tuning;
  SharedLog log(disk, tuning, 1, 1);
  ASSERT_TRUE(log.Load());
  EXPECT_TRUE(log.Open(1, 1, true)->lost);
}

TEST(ShardLogs, AnUnknownGroupStaysUnlessItsLogGoes) {
  store::SimulatedDisk disk(1);
  RunMembers(disk, 3);
  const auto shard_of = [](GroupId group) { return group > 2 ? std::optional(0U) : std::nullopt; };
  EXPECT_EQ(DistributeLogs(disk, 2, shard_of, 1), (GroupShards{{0, 0}, {1, 1}, {2, 0}}));
}

TEST(Payload, AReferenceResolvesOnlyWithItsOwnBytes) {
  const Entry entry = {.data = "ab" + std::string(100, 'x') + "yz"};
  Payload payload;
  LayOutMiddle(entry, payload);
  const std::string reference = EncodeReference(7, entry.data, payload.parts);
  EXPECT_LT(reference.size(), 20);
  EXPECT_EQ(FileNumberOf(reference), 7);
  EXPECT_EQ(ResolveReference(reference, payload.file + "appended"), entry.data);
  EXPECT_FALSE(ResolveReference(reference, payload.file.substr(0, 103)));
  EXPECT_FALSE(ResolveReference(reference, "." + payload.file));
  for (size_t bytes = 0; bytes < reference.size(); ++bytes)
    EXPECT_FALSE(ResolveReference(reference.substr(0, bytes), payload.file));
}

}  // namespace
}  // namespace martlet::raft
