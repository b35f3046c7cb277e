// An erasure is confirmed when no working replica has the message in any file.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "scenario.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;
using testing::IsEmpty;

class Erasure : public Scenario {
 protected:
  static constexpr const char* kDelete = "$JS.API.STREAM.MSG.DELETE.S";

  static std::string Secret(int sequence) { return "secret " + std::to_string(sequence) + "."; }
  static std::string Request(int sequence) { return "{\"seq\":" + std::to_string(sequence) + "}"; }
  static std::vector<std::string> FilesWith(const Server& server, int sequence) {
    std::vector<std::string> paths = server.disk->Files();
    std::erase_if(paths, [&](const std::string& path) {
      std::string text;
      EXPECT_TRUE(server.disk->ReadIfPresent(path, SIZE_MAX / 2, text));
      return !text.contains(Secret(sequence));
    });
    return paths;
  }
  void Fill(int first, int last) {
    for (int sequence = first; sequence <= last; ++sequence)
      ASSERT_EQ(Publish(Secret(sequence)), sequence);
  }
  /// Looks at the files in the moment of the answer, which it keeps in `answer_`.
  void BeginErasure(int sequence, const Server* excused = nullptr) {
    answer_.reset();
    const size_t via = excused != nullptr ? (IndexOf(*excused) + 1) % 3 : 0;
    world_.Request(via, kDelete, Request(sequence), {}, 10'000, [=, this](const auto& reply) {
      answer_ = reply ? reply->body : "a timeout";
      if (answer_->contains("not yet erased")) return;
      for (const Server& server : world_.servers) {
        if (&server == excused) continue;
        EXPECT_THAT(FilesWith(server, sequence), IsEmpty()) << server.name;
      }
    });
  }
  std::string AwaitAnswer() {
    EXPECT_TRUE(world_.Await([&] { return answer_.has_value(); }));
    return answer_.value_or("");
  }
  std::string Erase(int sequence, const Server* excused = nullptr) {
    BeginErasure(sequence, excused);
    return AwaitAnswer();
  }
  void ExpectErasedOnReturn(Server& server, int sequence) {
    ASSERT_FALSE(FilesWith(server, sequence).empty());
    ASSERT_TRUE(world_.StartAll() && BecomeEqual());
    world_.Pass(1000);
    EXPECT_THAT(FilesWith(server, sequence), IsEmpty());
  }

  std::optional<std::string> answer_;
};

TEST_F(Erasure, LeavesNoFileWithTheMessageWhenItIsConfirmed) {
  for (Server& server : world_.servers)
    server.shard_count = 1 + static_cast<unsigned>(IndexOf(server));
  Create();
  Fill(1, 5);
  world_.Pass(11'000);  // a checkpoint
  for (const int sequence : {3, 1, 6, 7}) {
    if (sequence > 5) Fill(sequence, sequence);
    EXPECT_THAT(Erase(sequence), HasSubstr("\"success\":true"));
  }
  for (Server& server : world_.servers) server.Kill(false);
  ASSERT_TRUE(world_.StartAll() && BecomeEqual());
  EXPECT_EQ(Messages(), 3);
}

TEST_F(Erasure, TakesTheFilesOfHeldEntriesToo) {
  Create(R"("num_replicas":3,"persist_mode":"async")");
  Fill(1, 20);
  EXPECT_THAT(Erase(20), HasSubstr("\"success\":true"));
}

TEST_F(Erasure, OfFurtherOldMessagesLeavesTheRaftLogAlone) {
  Create();
  Fill(1, 5);
  EXPECT_THAT(Erase(1), HasSubstr("\"success\":true"));
  const auto files = Leader().disk->ReadDirectory("raft");
  EXPECT_THAT(Erase(5), HasSubstr("\"success\":true"));
  EXPECT_EQ(Leader().disk->ReadDirectory("raft"), files);
}

TEST_F(Erasure, IsDoneByAReplicaThatReturns) {
  Create();
  Fill(1, 5);
  world_.Pass(100);
  Server& absent = Follower();
  absent.Kill(true);
  EXPECT_THAT(Erase(3, &absent), HasSubstr("\"success\":true"));
  ExpectErasedOnReturn(absent, 3);
}

TEST_F(Erasure, IsDoneByAReplicaThatNeedsACopy) {
  Create();
  Fill(1, 5);
  world_.Pass(11'000);
  Server& absent = Follower();
  Stop(absent);
  EXPECT_THAT(Erase(3, &absent), HasSubstr("\"success\":true"));
  // A start forgets the entries before the checkpoint.
  for (Server& server : world_.servers) {
    if (server.is_up()) Stop(server);
  }
  ExpectErasedOnReturn(absent, 3);
}

TEST_F(Erasure, DoesNotWaitForAReplicaWhoseDiskHangs) {
  Create();
  Fill(1, 5);
  world_.Pass(100);
  Server& hung = Follower();
  hung.HangDiskUntil(world_.now() + 6000);
  EXPECT_THAT(Erase(3, &hung), HasSubstr("\"success\":true"));
  world_.Pass(6000);
  EXPECT_THAT(FilesWith(hung, 3), IsEmpty());
}

TEST_F(Erasure, ThatCannotEndIsAnErrorAndSoIsItsRepetition) {
  Create();
  Fill(1, 5);
  world_.Pass(100);
  Server& stuck = Follower();
  // Its segment cannot be removed once it has a successor.
  const std::string segment = FilesWith(stuck, 3).at(0);
  ASSERT_THAT(segment, testing::StartsWith("raft/"));
  const std::string next = "raft/" + std::to_string(std::stoi(segment.substr(5)) + 1) + ".log";
  stuck.disk->set_fault([&](const std::string& path) {
    return path == segment && std::ranges::count(stuck.disk->Files(), next) > 0;
  });
  for (int attempt = 0; attempt < 2; ++attempt) {
    const uint64_t began = world_.now();
    EXPECT_THAT(Erase(3), HasSubstr("not yet erased from server " + stuck.name));
    EXPECT_LT(world_.now() - began, 4500);
  }
  EXPECT_EQ(Messages(), 4);
  stuck.disk->Heal();
  EXPECT_THAT(Erase(3), HasSubstr("not found"));
}

TEST_F(Erasure, IsConfirmedByTheSuccessorOfALeaderThatIsKilled) {
  Create();
  Fill(1, 5);
  for (int sequence = 1; sequence <= 5; ++sequence) {
    Server& leader = Leader();
    const uint64_t before = leader.Find("S")->store().head().erased_index;
    BeginErasure(sequence, &leader);
    ASSERT_TRUE(
        world_.Await([&] { return leader.Find("S")->store().head().erased_index > before; }));
    ASSERT_FALSE(answer_);
    leader.Kill(sequence % 2 == 0);
    EXPECT_THAT(AwaitAnswer(), HasSubstr("\"success\":true"));
    ASSERT_TRUE(world_.StartAll() && BecomeEqual());
    world_.Pass(3000);
    EXPECT_THAT(FilesWith(leader, sequence), IsEmpty());
  }
}

TEST_F(Erasure, IsConfirmedAtEachStepOfAStepDown) {
  Create();
  Fill(1, 30);
  for (int sequence = 1; sequence <= 30; ++sequence) {
    const Server* const leader = &Leader();
    world_.Request(0, "$JS.API.STREAM.LEADER.STEPDOWN.S", {}, {}, 10'000, [](const auto&) {});
    world_.Pass(static_cast<uint64_t>(sequence - 1));
    EXPECT_THAT(Erase(sequence), HasSubstr("\"success\":true"));
    world_.Pass(1000);
    ASSERT_NE(&Leader(), leader);
  }
}

TEST_F(Erasure, FindsNothingOnAServerThatHasLostItsReplica) {
  Create();
  Fill(1, 5);
  ASSERT_FALSE(world_.Ask("$JS.API.STREAM.UPDATE.S", Config(R"("num_replicas":1)")).Has("error"));
  ASSERT_TRUE(world_.Await([&] {
    return std::ranges::count_if(world_.servers, [](Server& one) { return one.Find("S"); }) == 1;
  }));
  world_.Pass(500);
  EXPECT_THAT(Erase(3), HasSubstr("\"success\":true"));
}

}  // namespace
}  // namespace martlet::jetstream
