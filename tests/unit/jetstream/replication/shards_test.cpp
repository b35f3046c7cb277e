// Members with several stream shards.
#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster_world.h"
#include "scenario.h"
#include "store/store_format.h"

namespace martlet::jetstream {
namespace {

using ShardCounts = std::array<unsigned, 3>;

class Shards : public Scenario, public testing::WithParamInterface<ShardCounts> {
 protected:
  static constexpr int kStreams = 12;

  void SetUp() override {
    for (Server& server : world_.servers) server.shard_count = GetParam()[IndexOf(server)];
    ASSERT_TRUE(world_.StartAll());
    for (int i = 0; i < kStreams; ++i) {
      ASSERT_TRUE(world_
                      .Ask("$JS.API.STREAM.CREATE." + Name(i),
                           R"({"name":")" + Name(i) + R"(","num_replicas":3})")
                      .Has("did_create"));
    }
    PublishToAll();
  }
  static std::string Name(int i) { return "N" + std::to_string(i); }
  void PublishToAll() {
    ++published_;
    for (int i = 0; i < kStreams; ++i) {
      ASSERT_TRUE(world_.Await([&] { return world_.LeaderOf(Name(i)) != nullptr; }, 3000));
      ASSERT_EQ(world_.Ask(Name(i), "x").Number("seq"), published_) << i;
    }
  }
  bool AllRest() {
    return std::ranges::all_of(world_.servers, [](Server& server) {
      for (int i = 0; i < kStreams; ++i) {
        if (!server.Find(Name(i))->group().rests()) return false;
      }
      return true;
    });
  }
  void ExpectNoLoss() {
    EXPECT_THAT(world_.log, testing::Not(testing::HasSubstr("lost its log")));
    EXPECT_THAT(world_.log, testing::Not(testing::HasSubstr("is copied from a peer")));
  }

  uint64_t published_ = 0;
};
INSTANTIATE_TEST_SUITE_P(Shards, Shards,
                         testing::Values(ShardCounts{3, 3, 3}, ShardCounts{3, 1, 2}));

TEST_P(Shards, AnUpgradeDoesNotWaitForTheAnswerOfAShardThatHasClosed) {
  Server& server = *std::ranges::max_element(world_.servers, {}, &Server::shard_count);
  ASSERT_GT(server.shard_count, 1U);
  world_.Pass(1000);
  for (auto& shard : server.shards()) shard.cluster().engine().directory.agreement().NoteIdle();
  server.shards().back().engine->Close();
  note::Question question = {.account = "$G"};
  for (int i = 0; i < kStreams; ++i) question.names.push_back(Name(i));
  server.cluster().questions().OnQuestion(server.id, question);
  EXPECT_TRUE(world_.Await([&] { return server.engine().handover().is_idle(); }, 500));
}

TEST_P(Shards, EachRunsItsShareAndEachRequestIsAnsweredOnce) {
  for (ClusterWorld::Shard& shard : world_.servers[0].shards()) {
    EXPECT_FALSE(shard.cluster().replicas().all().empty());
  }
  int answers = 0;
  world_.on_publish = [&](const Outgoing& one) { answers += one.subject.starts_with("_INBOX"); };
  for (int i = 0; i < kStreams; ++i) {
    EXPECT_EQ(world_.Ask("$JS.API.STREAM.INFO." + Name(i)).Number("messages"), 1);
    EXPECT_TRUE(world_.Ask("$JS.API.STREAM.DELETE." + Name(i)).Has("success"));
    EXPECT_EQ(world_.Ask("$JS.API.STREAM.INFO." + Name(i)).Number("err_code"), 10059);
    EXPECT_TRUE(world_.Ask(Name(i), "x").headers.starts_with("NATS/1.0 503"));
    const auto list = world_.Ask("$JS.API.STREAM.LIST");
    EXPECT_EQ(list.Number("total"), kStreams - 1 - i);
    EXPECT_FALSE(list.Has("missing"));
  }
  world_.Pass(3000);
  EXPECT_EQ(answers, 4 * kStreams);
}

TEST_P(Shards, IdleGroupsRestAndStillFailOverWithinTwoSeconds) {
  for (Server& server : world_.servers) {
    ASSERT_TRUE(world_.Await([&] { return AllRest(); }));
    for (int i = 0; i < 50; ++i) {
      world_.Pass(100);
      ASSERT_TRUE(AllRest());
    }
    server.Kill(false);
    world_.Pass(2000);
    for (int i = 0; i < kStreams; ++i) EXPECT_NE(world_.LeaderOf(Name(i)), nullptr) << i;
    PublishToAll();
    ASSERT_TRUE(world_.StartAll());
    world_.Pass(10'000);
  }
}

TEST_P(Shards, TheirNumberChangesAfterAPowerCut) {
  for (unsigned round = 0; round < 4; ++round) {
    for (Server& server : world_.servers) {
      server.Kill(false);
      server.shard_count = 1 + (server.shard_count + round) % 4;
    }
    ASSERT_TRUE(world_.StartAll());
    PublishToAll();
  }
  ExpectNoLoss();
}

TEST_P(Shards, EachKeepsItsLogAtAStop) {
  Server& server = world_.servers[0];
  EXPECT_EQ(store::ReadFormat(*server.disk), store::Format::kRaftFiles);
  Stop(server);
  EXPECT_FALSE(server.disk->IsMissing("raft/shard-1/state.a"));
  ASSERT_TRUE(world_.StartAll());
  PublishToAll();
  ExpectNoLoss();
}

TEST_P(Shards, StreamsThatCannotBeReadAtTheStartFindTheirLogsLater) {
  Server& server = world_.servers[0];
  Stop(server);
  server.disk->set_fault(
      [](const std::string& path) { return path.find("/stream.") != path.npos; });
  server.Start();
  world_.Pass(500);
  server.disk->Heal();
  ASSERT_TRUE(world_.StartAll());
  PublishToAll();
  ExpectNoLoss();
}

TEST_P(Shards, MirrorsCopyAcrossShards) {
  for (int i = 0; i < kStreams; ++i) {
    const std::string name = "M" + std::to_string(i);
    ASSERT_TRUE(world_
                    .Ask("$JS.API.STREAM.CREATE." + name,
                         R"({"name":")" + name + R"(","mirror":{"name":"N0"}})")
                    .Has("did_create"));
    EXPECT_TRUE(world_.Await(
        [&] { return world_.Ask("$JS.API.STREAM.INFO." + name).Number("messages") == 1; }, 500));
  }
}

}  // namespace
}  // namespace martlet::jetstream
