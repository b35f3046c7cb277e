// The pure parts of replication: placement, changes of members, and the bytes of notes and entries.
#include <set>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "jetstream/replication/members/copy_pace.h"
#include "jetstream/replication/members/member_steps.h"
#include "jetstream/replication/meta/placement.h"
#include "jetstream/shared/notes.h"
#include "jetstream/shared/wire.h"

namespace martlet::jetstream {
namespace {

using Servers = std::vector<ServerId>;

class PlacerTest : public testing::Test {
 protected:
  void AddServer(ServerId id, std::vector<std::string> tags = {}, int64_t store = 1000) {
    state_.Apply({.servers = {{.member = raft::MemberOf(id, 1),
                               .tags = std::move(tags),
                               .max_store_bytes = store}}});
    online_.insert(id);
  }
  static Assignment StreamWith(int64_t replicas, const std::string& name = "S") {
    Assignment stream;
    stream.key = {"A", name};
    stream.config.replicas = replicas;
    stream.config.storage = Storage::kFile;
    return stream;
  }
  Placer MakePlacer() { return {state_, rules_, online_}; }
  static std::set<ServerId> PeersOf(const Assignment& stream) {
    std::set<ServerId> servers;
    for (const Peer& peer : stream.peers) servers.insert(peer.server());
    return servers;
  }

  MetaState state_;
  Placer::Rules rules_ = {.cluster_name = "C"};
  std::set<ServerId> online_;
};

TEST_F(PlacerTest, SpreadsReplicasAndLeadersEvenly) {
  for (const ServerId id : Servers{1, 2, 3, 4, 5}) AddServer(id);
  for (int i = 0; i < 50; ++i) {
    Assignment stream = StreamWith(3, std::to_string(i));
    ASSERT_FALSE(MakePlacer().Found(stream, 9));
    state_.Apply({.streams = {stream}});
  }
  for (const ServerId id : online_) {
    EXPECT_EQ(state_.LoadOf(id).streams, 30);
    EXPECT_NEAR(static_cast<double>(state_.LoadOf(id).first_peer), 10, 1);
  }
}

TEST_F(PlacerTest, SaysWhyNoServerIsSuitable) {
  AddServer(1, {"ssd"}, 10);
  AddServer(2, {"!jetstream", "ssd"});
  AddServer(3);
  Assignment stream = StreamWith(1);
  stream.config.placement = {.tags = {"SSD"}};
  stream.config.max_bytes = 11;
  EXPECT_EQ(MakePlacer().Found(stream, 9).text,
            "no suitable peers for placement, exclude tag set, insufficient storage, tags not "
            "matched ['SSD']");
  stream.config.max_bytes = 10;
  ASSERT_FALSE(MakePlacer().Found(stream, 9));
  EXPECT_EQ(stream.Servers(), Servers{1});
}

TEST_F(PlacerTest, PutsNoTwoReplicasInOneZone) {
  rules_.unique_tag = "az:";
  AddServer(1, {"az:a"});
  AddServer(2, {"az:a"});
  AddServer(3, {"az:b"});
  Assignment stream = StreamWith(3);
  EXPECT_EQ(MakePlacer().Found(stream, 9).text,
            "no suitable peers for placement, server tag not unique");
  AddServer(4, {"az:c"});
  ASSERT_FALSE(MakePlacer().Found(stream, 9));
  EXPECT_EQ(PeersOf(stream), (std::set<ServerId>{1, 3, 4}));
}

TEST_F(PlacerTest, ScalingDownKeepsAPeerThatIsOnlineAndCanBeUndone) {
  for (const ServerId id : Servers{1, 2, 3}) AddServer(id);
  Assignment stream = StreamWith(3);
  ASSERT_FALSE(MakePlacer().Found(stream, 9));
  state_.Apply({.streams = {stream}});
  const Assignment before = stream;
  online_.erase(1);
  stream.config.replicas = 1;
  ASSERT_FALSE(MakePlacer().Place(stream));
  EXPECT_EQ(PeersOf(stream), std::set<ServerId>{2});
  EXPECT_EQ(stream.leaving.size(), 2);
  ASSERT_TRUE(Placer::Undo(stream));
  EXPECT_EQ(stream, before);
}

TEST_F(PlacerTest, NeverIssuesAMemberTwice) {
  for (const ServerId id : Servers{1, 2, 3}) AddServer(id);
  Assignment stream = StreamWith(3);
  ASSERT_FALSE(MakePlacer().Found(stream, 9));
  std::set<MemberId> issued(stream.first.begin(), stream.first.end());
  for (const ServerId id : Servers{1, 2, 1, 1}) {
    MakePlacer().Renew(stream, id, id);
    EXPECT_TRUE(issued.insert(stream.On(id)->member).second);
  }
  EXPECT_TRUE(stream.has_lost_quorum());
}

TEST(MemberSteps, AMoveAddsBeforeItRemovesAndTheLeaderGoesLast) {
  using Kind = MemberStep::Kind;
  using raft::Change;
  const raft::Members wanted = {{2}, {}};
  EXPECT_EQ(NextMemberStep(1, {}, 100, wanted),
            (MemberStep{Kind::kChange, Change::kAddLearner, 2}));
  EXPECT_EQ(NextMemberStep(1, {{2, false, 10, 0}}, 100, wanted).kind, Kind::kWait);
  EXPECT_EQ(NextMemberStep(1, {{2, false, 99, 0}}, 100, wanted),
            (MemberStep{Kind::kChange, Change::kPromote, 2}));
  EXPECT_EQ(NextMemberStep(1, {{2, true, 100, 0}}, 100, wanted).kind, Kind::kHandOver);
  EXPECT_EQ(NextMemberStep(2, {{1, true, 100, 0}}, 100, wanted),
            (MemberStep{Kind::kChange, Change::kRemove, 1}));
  EXPECT_EQ(NextMemberStep(2, {}, 100, wanted).kind, Kind::kDone);
}

TEST(MemberSteps, NoRemovalLeavesTheRestWithoutAMajority) {
  const std::vector<raft::Group::Peer> peers = {{2, true, 100, 0}, {3, true, 100, kOfflineMs}};
  EXPECT_EQ(NextMemberStep(1, peers, 100, {{1, 3}, {}}).kind, MemberStep::Kind::kWait);
  EXPECT_EQ(NextMemberStep(1, peers, 100, {{1}, {}}).member, 3);
}

TEST(MemberSteps, NoRemovalLeavesAMajorityThatWaitsForACopy) {
  const std::vector<raft::Group::Peer> peers = {{2, true, 100, 50}, {3, true, 90, 0, true}};
  EXPECT_EQ(NextMemberStep(1, peers, 100, {{3}, {}}).kind, MemberStep::Kind::kWait);
  EXPECT_EQ(NextMemberStep(1, peers, 100, {{1}, {}}).member, 3);
}

TEST(CopyPace, GrowsWhileTheSizeAddsLittleToTheRoundTrip) {
  const auto settled = [](uint64_t delay_ms, uint64_t bytes_in_ms) {
    CopyPace pace;
    for (int i = 0; i < 20; ++i) pace.OnPiece(delay_ms + pace.bytes() / bytes_in_ms);
    return pace;
  };
  EXPECT_EQ(settled(1, 100'000).bytes(), CopyPace::kBytesMax);
  EXPECT_EQ(settled(3000, 100'000).bytes(), CopyPace::kBytesMax);
  EXPECT_GT(settled(3000, 100'000).timeout_ms(), 6000);
  EXPECT_EQ(settled(1, 1000).bytes(), 256 << 10);
}

TEST(Notes, KeepTheirBytes) {
  EXPECT_EQ(WriteNote(note::Lost{{"A", "S"}, 300, true}), std::string("\x02\x08\x04\x01"
                                                                      "A\x01S\xac\x02\x01"));
}

TEST(Notes, MayHaveMoreOrFewerMembersInOtherReleases) {
  const auto longer =
      ReadNote(std::string("\x02\x09\x04\x01"
                           "A\x01S\xac\x02\x01\x07"));
  ASSERT_TRUE(longer.has_value());
  EXPECT_TRUE(std::get<note::Lost>(longer.value_or(Note())).has_messages);
  const auto shorter =
      ReadNote(std::string("\x02\x07\x04\x01"
                           "A\x01S\xac\x02"));
  EXPECT_EQ(std::get<note::Lost>(shorter.value_or(Note())).member, 300);
}

TEST(Notes, AreRefusedIfCutShortOrUnknown) {
  StreamConfig config;
  config.name = "S";
  const std::string bytes = WriteNote(note::Register{"A", 5, config});
  for (size_t size = 0; size < bytes.size(); ++size)
    EXPECT_FALSE(ReadNote(bytes.substr(0, size))) << size;
  EXPECT_FALSE(ReadNote(std::string("\x7f\x00", 2)));
  EXPECT_FALSE(ReadNote(
      WriteNote(note::Fetched{{"A", "S"}, {.records = std::string(40, 'x'), .messages = 1}})));
}

}  // namespace
}  // namespace martlet::jetstream
