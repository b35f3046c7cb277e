// Streams whose replicas are all damaged.
#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "jetstream/replication/replica/entry.h"
#include "jetstream/replication/replica/piece_merge.h"
#include "scenario.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;
using testing::Not;

class Repair : public Scenario {
 protected:
  static constexpr uint64_t kCount = 60;
  static constexpr uint64_t kRemoved = 13;

  static std::string BodyOf(uint64_t sequence) {
    return "body-" + std::to_string(sequence) + "-" + std::string(1500, 'x');
  }
  // More than one piece.
  void Fill(const std::string& members = R"("num_replicas":3)") {
    for (Server& server : world_.servers) server.settings.block_bytes = 16 << 10;
    Create(members);
    for (uint64_t sequence = 1; sequence <= kCount; ++sequence) Publish(BodyOf(sequence));
    world_.Pass(30'000);
  }
  void StopAll() {
    for (Server& server : world_.servers) Stop(server);
  }
  static std::string FileWith(Server& server, uint64_t sequence, size_t& at) {
    std::string text;
    for (const std::string& path : server.disk->Files()) {
      if (path.starts_with("streams/") && server.disk->ReadIfPresent(path, SIZE_MAX, text) &&
          (at = text.find(BodyOf(sequence))) != text.npos)
        return path;
    }
    ADD_FAILURE() << server.name << " lacks " << sequence;
    return {};
  }
  void Spoil(size_t index, uint64_t sequence) {
    Server& server = world_.servers[index];
    size_t at = 0;
    const std::string path = FileWith(server, sequence, at);
    ASSERT_TRUE(server.disk->Open(path, store::Disk::Mode::kExisting)->Write(at + 50, "y"));
  }
  void RemoveBlock(size_t index, uint64_t sequence) {
    size_t at = 0;
    world_.servers[index].disk->Remove(FileWith(world_.servers[index], sequence, at));
  }
  // Returns whether there is such a message.
  bool Get(uint64_t sequence) {
    ClusterWorld::Reply reply;
    EXPECT_TRUE(world_.Await([&] {
      reply = world_.Ask("$JS.API.STREAM.MSG.GET.S", R"({"seq":)" + std::to_string(sequence) + "}");
      return reply.Has("\"message\"") || reply.Has("no message found");
    }));
    return reply.Has("\"message\"");
  }
  std::string Info() { return world_.Ask("$JS.API.STREAM.INFO.S").body; }
  void ExpectNoLoss(uint64_t count = kCount) {
    ASSERT_TRUE(BecomeEqual());
    EXPECT_EQ(Messages(), count);
    EXPECT_THAT(Info(), Not(HasSubstr("lost")));
    EXPECT_THAT(world_.log, Not(HasSubstr("goes on with")));
  }
  // The first server has lost the mark of a removal.
  void FillAndLoseARemoval() {
    Fill();
    const std::string request = R"({"no_erase":true,"seq":)" + std::to_string(kRemoved) + "}";
    ASSERT_TRUE(world_.Ask("$JS.API.STREAM.MSG.DELETE.S", request).Has("success"));
    world_.Pass(30'000);
    for (Server& server : world_.servers) server.Kill(false);
    size_t at = 0;
    std::string text;
    const std::string path = FileWith(world_.servers[0], kRemoved, at);
    ASSERT_TRUE(world_.servers[0].disk->ReadIfPresent(path, SIZE_MAX, text));
    world_.servers[0].disk->Truncate(path, text.size() - store::RecordBytes({}, {}, {}));
  }
  void RemoveRaftLog(size_t index) {
    store::SimulatedDisk& disk = *world_.servers[index].disk;
    for (const std::string& path : disk.Files()) {
      if (path.starts_with("raft/") && path.ends_with(".log")) disk.Remove(path);
    }
  }
  // One block has 20 messages, and then the marks of two removals.
  void FillAndRemoveTwo(const std::string& replicas = "3") {
    for (Server& server : world_.servers) server.settings.block_bytes = 1 << 20;
    Create(R"("num_replicas":)" + replicas);
    for (uint64_t sequence = 1; sequence <= 20; ++sequence) Publish(BodyOf(sequence));
    for (const char* const request :
         {R"({"no_erase":true,"seq":11})", R"({"no_erase":true,"seq":12})"})
      ASSERT_TRUE(world_.Ask("$JS.API.STREAM.MSG.DELETE.S", request).Has("success"));
    world_.Pass(30'000);
  }
  // Two messages go and two return, so the totals stay the same.
  static void KillAndCutTheLastTwo(Server& server) {
    server.Kill(false);
    size_t at = 0;
    const std::string path = FileWith(server, 19, at);
    server.disk->Truncate(path, at);
  }
  // Only the third server has message 60.
  void StartTwoThatLackTheLast() {
    Fill();
    StopAll();
    Spoil(0, 60);
    Spoil(1, 60);
    Spoil(2, 59);
    world_.servers[0].Start();
    world_.servers[1].Start();
    world_.Pass(120'000);
    ASSERT_EQ(world_.LeaderOf("S"), nullptr);
    ASSERT_THAT(world_.log, HasSubstr("waits for " + world_.servers[2].name));
  }
};

TEST_F(Repair, EachMessageComesFromAReplicaThatHasIt) {
  Fill();
  StopAll();
  // A read finds the first three, and the start the others.
  Spoil(0, 5);
  Spoil(1, 15);
  Spoil(2, 25);
  Spoil(0, 58);
  Spoil(1, 58);
  RemoveBlock(2, 35);
  for (Server& server : world_.servers) server.Start();
  for (const uint64_t sequence : {5U, 15U, 25U, 35U, 58U}) EXPECT_TRUE(Get(sequence));
  ExpectNoLoss();
  EXPECT_EQ(Publish("next"), kCount + 1);
}

TEST_F(Repair, TwoThatHaveEverythingNeedNoThird) {
  Fill();
  // Hand-overs would leave one behind, which cannot tell a lost message from a removed one.
  for (Server& server : world_.servers) server.Kill(false);
  RemoveBlock(0, 5);
  RemoveBlock(1, 35);
  world_.servers[0].Start();
  world_.servers[1].Start();
  EXPECT_TRUE(Get(5) && Get(35));
  ASSERT_TRUE(world_.StartAll());
  ExpectNoLoss();
}

TEST_F(Repair, NothingIsGivenUpWhileAReplicaIsAway) {
  StartTwoThatLackTheLast();
  ASSERT_TRUE(world_.StartAll());
  EXPECT_TRUE(Get(59) && Get(60));
  ExpectNoLoss();
}

TEST_F(Repair, TheRemovalOfThatServerGivesItsMessagesUp) {
  StartTwoThatLackTheLast();
  const std::string peer = R"({"peer":")" + world_.servers[2].name + "\"}";
  ASSERT_TRUE(
      world_.Ask("$JS.API.SERVER.REMOVE", peer, {}, ClusterWorld::kSystemAccount).Has("success"));
  EXPECT_FALSE(Get(60));
  EXPECT_THAT(Info(), HasSubstr(R"("lost":{"msgs":[60])"));
}

TEST_F(Repair, WhatAllLackIsReportedByEachLeader) {
  Fill();
  StopAll();
  for (size_t index = 0; index < 3; ++index) {
    Spoil(index, 7);
    Spoil(index, 57);
    Spoil(index, 20 + index);
  }
  ASSERT_TRUE(world_.StartAll());
  ASSERT_TRUE(BecomeEqual());
  EXPECT_THAT(world_.log, HasSubstr("goes on with 58 of 60 messages"));
  for (int round = 0; round < 2; ++round) {
    Stop(Leader());
    ASSERT_TRUE(world_.StartAll() && BecomeEqual());
    EXPECT_THAT(Info(), HasSubstr(R"("lost":{"msgs":[7,57])"));
  }
}

TEST_F(Repair, ARemovedMessageStaysRemoved) {
  FillAndLoseARemoval();
  RemoveBlock(1, 25);
  RemoveBlock(2, 45);
  for (Server& server : world_.servers) server.Start();
  EXPECT_TRUE(Get(25) && Get(45));
  ExpectNoLoss(kCount - 1);
  EXPECT_FALSE(Get(kRemoved));
}

TEST_F(Repair, AMessageThatReturnsDoesNotStandInForALostOne) {
  FillAndLoseARemoval();
  Spoil(0, 58);
  Spoil(1, 58);
  Spoil(2, 59);
  world_.servers[0].Start();
  world_.servers[1].Start();
  world_.Pass(120'000);
  ASSERT_TRUE(world_.StartAll());
  EXPECT_TRUE(Get(58) && Get(59));
  ExpectNoLoss(kCount - 1);
  EXPECT_FALSE(Get(kRemoved));
}

TEST_F(Repair, RemovedMessagesThatReturnHideNoLoss) {
  for (const char* const replicas : {"3", "1"}) {
    FillAndRemoveTwo(replicas);
    for (Server& server : world_.servers)
      server.Find("S") != nullptr ? KillAndCutTheLastTwo(server) : server.Kill(false);
    ASSERT_TRUE(world_.StartAll());
    EXPECT_FALSE(Get(19));
    EXPECT_THAT(Info(), HasSubstr(R"("lost":{"msgs":[19,20])"));
    ASSERT_TRUE(world_.Ask("$JS.API.STREAM.DELETE.S").Has("success"));
    world_.Pass(1000);
  }
}

TEST_F(Repair, AMessageAfterTheCheckpointHidesNoLoss) {
  FillAndRemoveTwo();
  ASSERT_EQ(Publish(BodyOf(21)), 21);
  world_.Pass(500);
  KillAndCutTheLastTwo(Follower());
  ASSERT_TRUE(world_.StartAll());
  ExpectNoLoss(19);
}

TEST_F(Repair, ARestartDoesNotEndTheWaitForAReplica) {
  FillAndRemoveTwo();
  world_.servers[2].Kill(false);
  for (size_t index = 0; index < 2; ++index) KillAndCutTheLastTwo(world_.servers[index]);
  for (int round = 0; round < 2; ++round) {
    for (size_t index = 0; index < 2; ++index) world_.servers[index].Start();
    world_.Pass(60'000);
    ASSERT_EQ(world_.LeaderOf("S"), nullptr);
    for (size_t index = 0; index < 2; ++index) Stop(world_.servers[index]);
  }
  for (Server& server : world_.servers) server.Start();
  EXPECT_TRUE(Get(19) && Get(20));
  ExpectNoLoss(18);
}

TEST_F(Repair, RemovedMessagesThatReturnDoNotDisplaceThoseOfAReplicaThatIsBehind) {
  FillAndRemoveTwo();
  world_.servers[2].Kill(false);
  for (size_t index = 0; index < 2; ++index) KillAndCutTheLastTwo(world_.servers[index]);
  RemoveRaftLog(2);
  for (Server& server : world_.servers) server.Start();
  EXPECT_TRUE(Get(19) && Get(20));
  ExpectNoLoss(18);
}

TEST_F(Repair, ARemovalThatAReplicaKnowsWhichIsBehindIsNoLoss) {
  FillAndRemoveTwo();
  StopAll();
  for (size_t index = 0; index < 2; ++index) RemoveBlock(index, 1);
  RemoveRaftLog(2);
  for (Server& server : world_.servers) server.Start();
  ExpectNoLoss(18);
}

// It is elected, and cannot compare its totals until the other one has confirmed an entry.
TEST_F(Repair, AReplicaThatIsBehindKeepsWhatItsLeaderHasLost) {
  for (const bool loses_end : {false, true}) {
    Fill();
    Server& behind = Follower();
    Server& damaged = Leader();
    Server& away = world_.servers[3 - IndexOf(behind) - IndexOf(damaged)];
    behind.Kill(false);
    Publish(BodyOf(kCount + 1));
    world_.Pass(30'000);
    away.Kill(false);
    world_.Request(IndexOf(damaged), "s.a", "uncommitted", {}, 100, [](const auto&) {});
    world_.Pass(100);
    damaged.Kill(false);
    const uint64_t lost = loses_end ? kCount : 25;
    size_t at = 0;
    const std::string path = FileWith(damaged, lost, at);
    loses_end ? damaged.disk->Truncate(path, at) : RemoveBlock(IndexOf(damaged), lost);
    damaged.Start();
    behind.Start();
    world_.Pass(60'000);
    EXPECT_EQ(behind.Find("S")->store().log()->Next({}, lost), lost);
    ASSERT_TRUE(world_.StartAll() && BecomeEqual());
    EXPECT_TRUE(Get(lost));
    ASSERT_TRUE(world_.Ask("$JS.API.STREAM.DELETE.S").Has("success"));
    world_.Pass(1000);
  }
}

TEST_F(Repair, ALeaderThatCannotWriteADraftLetsAnotherRepair) {
  Fill();
  for (Server& server : world_.servers) server.Kill(false);
  for (size_t index = 0; index < 3; ++index) RemoveBlock(index, 5 + 20 * index);
  Server* failing = nullptr;  // the first that is elected
  for (Server& server : world_.servers) server.Start();
  world_.Pass(2000);
  for (Server& server : world_.servers) {
    server.disk->set_fault([&](const std::string& path) {
      if (!path.ends_with("unfinished")) return false;
      if (failing == nullptr && server.Find("S")->group().is_leader()) failing = &server;
      return failing == &server;
    });
  }
  EXPECT_TRUE(Get(5) && Get(25) && Get(45));
  EXPECT_NE(failing, nullptr);
  for (Server& server : world_.servers) server.disk->Heal();
  ExpectNoLoss();
}

TEST_F(Repair, ABadSectorIsDamageButALackOfDescriptorsIsNot) {
  Fill();
  Server& leader = Leader();
  size_t at = 0;
  const auto is_bad = [bad = FileWith(leader, 5, at)](const auto& path) { return path == bad; };
  leader.disk->set_fault(is_bad, EMFILE);
  EXPECT_TRUE(world_.Ask("$JS.API.STREAM.MSG.GET.S", R"({"seq":5})").Has("10051"));
  EXPECT_THAT(world_.log, Not(HasSubstr("damaged")));
  leader.disk->set_fault(is_bad, EIO);
  EXPECT_TRUE(Get(5));
  ASSERT_TRUE(world_.Await([&] { return world_.log.find("is repaired") != std::string::npos; }));
  ExpectNoLoss();
}

TEST_F(Repair, RemovalsAfterTheCheckpointAreNoDamage) {
  Fill(R"("num_replicas":3,"max_msgs":10)");
  for (int round = 0; round < 3; ++round) {
    for (uint64_t count = 0; count < 200; ++count) Publish(BodyOf(count));
    for (Server& server : world_.servers) server.Kill(round == 1);
    ASSERT_TRUE(world_.StartAll());
    ExpectNoLoss(10);
  }
  EXPECT_THAT(world_.log, Not(HasSubstr("damaged")));
}

TEST_F(Repair, TheErasureOfTheCheckpointsLastMessageIsNoDamage) {
  FillAndRemoveTwo();
  ASSERT_EQ(Publish(BodyOf(21)), 21);
  ASSERT_TRUE(world_.Ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":20})").Has("success"));
  world_.Pass(500);
  for (Server& server : world_.servers) server.Kill(true);
  ASSERT_TRUE(world_.StartAll());
  ExpectNoLoss(18);
  EXPECT_THAT(world_.log, Not(HasSubstr("damaged")));
}

TEST_F(Repair, TheIdsOfRemovedMessagesStay) {
  Fill(R"("num_replicas":3,"duplicate_window":3600000000000)");
  const auto put = [&] { return world_.Ask("s.a", "job", "NATS/1.0\r\nNats-Msg-Id: 1\r\n\r\n"); };
  ASSERT_TRUE(put().Has("\"seq\":61"));
  ASSERT_TRUE(world_.Ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":61})").Has("success"));
  world_.Pass(30'000);
  StopAll();
  for (size_t index = 0; index < 3; ++index) RemoveBlock(index, 5 + 20 * index);
  ASSERT_TRUE(world_.StartAll());
  ExpectNoLoss();
  EXPECT_TRUE(put().Has("duplicate"));
}

TEST_F(Repair, AReplicaThatHasLostItsLogStillGivesItsMessages) {
  Fill();
  StopAll();
  RemoveBlock(0, 25);
  RemoveBlock(1, 25);
  RemoveRaftLog(2);
  for (Server& server : world_.servers) server.Start();
  EXPECT_TRUE(Get(25));
  ExpectNoLoss();
}

TEST_F(Repair, AKillAtAnyMomentLosesNothing) {
  Fill();
  StopAll();
  for (size_t index = 0; index < 3; ++index) RemoveBlock(index, 5 + 20 * index);
  const auto has_draft = [](Server& server) {
    return server.Find("S") != nullptr && server.Find("S")->group().is_leader() &&
           std::ranges::any_of(server.disk->Files(), [](const std::string& path) {
             return path.ends_with("unfinished");
           });
  };
  for (Server& server : world_.servers) server.Start();
  for (uint64_t delay_ms = 0; delay_ms < 30; delay_ms += 2) {
    if (!world_.Await([&] { return std::ranges::any_of(world_.servers, has_draft); }, 15'000))
      break;
    Server& repairing = *std::ranges::find_if(world_.servers, has_draft);
    world_.Pass(delay_ms);
    repairing.Kill(true);
    repairing.Start();
  }
  ExpectNoLoss();
}

TEST_F(Repair, TheOnlyReplicaNamesWhatItHasLost) {
  Fill(R"("num_replicas":1)");
  ASSERT_TRUE(world_.Ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":3})").Has("success"));
  Server& holder = Leader();
  Stop(holder);
  Spoil(IndexOf(holder), 58);
  ASSERT_TRUE(world_.StartAll());
  EXPECT_FALSE(Get(58));
  EXPECT_THAT(Info(), HasSubstr(R"("lost":{"msgs":[58])"));
}

TEST_F(Repair, TheOnlyReplicaForgetsTheIdOfALostMessageButNotOfARemovedOne) {
  Fill(R"("num_replicas":1,"max_msgs":5,"duplicate_window":3600000000000)");
  const auto put = [&](uint64_t id) {
    return world_.Ask("s.a", BodyOf(id),
                      "NATS/1.0\r\nNats-Msg-Id: " + std::to_string(id) + "\r\n\r\n");
  };
  Server& holder = Leader();
  ASSERT_EQ(put(1000).Number("seq"), kCount + 1);
  world_.Pass(30'000);
  // The block in which the checkpoint ends goes before the next one.
  for (uint64_t count = 0; count < 150; ++count) Publish(BodyOf(count));
  holder.Kill(true);
  ASSERT_TRUE(world_.StartAll());
  EXPECT_TRUE(put(1000).Has("duplicate"));
  ASSERT_TRUE(put(2000).Has("seq"));
  Stop(holder);
  Spoil(IndexOf(holder), 2000);
  ASSERT_TRUE(world_.StartAll());
  EXPECT_FALSE(Get(kCount + 152));
  EXPECT_EQ(put(2000).Number("seq"), kCount + 153);
}

note::Piece PieceOf(const std::vector<uint64_t>& sequences, std::vector<uint64_t> suspected = {}) {
  EntryWriter messages;
  for (const uint64_t sequence : sequences) messages.Add(op::Append{{sequence, 1, "s", "", "x"}});
  return {.last = UINT64_MAX,
          .is_current = true,
          .suspected = std::move(suspected),
          .messages = messages.Take()};
}

TEST(PieceMerge, AReplicaThatIsBehindAddsOnlyWhatIsMissed) {
  std::vector pieces = {PieceOf({1}, {4, 8}), PieceOf({1, 2, 3, 4}, {5, 9})};
  pieces[0].unreadable = {2, 5};
  pieces[1].is_current = false;
  std::optional<MergedPiece> merged = MergePieces(pieces, {.sequences = {1, 9}});
  EXPECT_EQ(merged->messages, PieceOf({1, 2}).messages);
  EXPECT_EQ(merged->unreadable, std::vector<uint64_t>{5});
  EXPECT_TRUE(merged->has_declined);
  merged = MergePieces(pieces, {.sequences = {1, 9}, .leniency = Leniency::kListed});
  EXPECT_EQ(merged->messages, PieceOf({1, 2, 4}).messages);
  pieces[1].messages = "\xFF";
  EXPECT_FALSE(MergePieces(pieces, {.sequences = {1, 9}}));
}

TEST(PieceMerge, AGapWhereAReplicaHasNoDamageIsARemoval) {
  const std::vector pieces = {PieceOf({1, 2, 3}, {4, 7}), PieceOf({1, 4, 5}, {3, 3, 6, 20})};
  std::optional<MergedPiece> merged = MergePieces(pieces, {.sequences = {1, 9}});
  EXPECT_EQ(merged->messages, PieceOf({1, 3, 4, 5}).messages);
  EXPECT_EQ(merged->open, (std::vector<SequenceRange>{{6, 7}}));
  merged = MergePieces(pieces, {.sequences = {1, 9}, .leniency = Leniency::kListed});
  EXPECT_EQ(merged->messages, PieceOf({1, 2, 3, 4, 5}).messages);
}

}  // namespace
}  // namespace martlet::jetstream
