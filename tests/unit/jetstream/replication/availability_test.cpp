// Any majority serves, each request gets an answer, and a success holds.
#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "cluster_world.h"

namespace martlet::jetstream {
namespace {

std::string StreamJson(const std::string& name, int replicas, const std::string& more = {}) {
  return R"({"name":")" + name + R"(","num_replicas":)" + std::to_string(replicas) + more + "}";
}

bool CreateStream(ClusterWorld& world, const std::string& name, int replicas) {
  return world.Ask("$JS.API.STREAM.CREATE." + name, StreamJson(name, replicas)).Has("did_create");
}

// The number of answers by error code. Timeouts count under -1.
std::map<int64_t, int> CreateAtOnce(ClusterWorld& world, int count, const std::string& config) {
  std::map<int64_t, int> codes;
  for (int i = 0; i < count; ++i) {
    world.Request(0, "$JS.API.STREAM.CREATE.S", config, {}, 20'000, [&](const auto& reply) {
      ++codes[reply ? static_cast<int64_t>(reply->Number("err_code")) : -1];
    });
  }
  world.Pass(21'000);
  return codes;
}

TEST(Availability, AnyFourOfSevenServersCreateStreams) {
  for (size_t first = 0; first < 7; ++first) {
    ClusterWorld world(first, 7);
    ASSERT_TRUE(world.StartAll());
    for (size_t i = 0; i < 3; ++i) world.servers[(first + i) % 7].Kill(false);
    world.Pass(8000);
    EXPECT_TRUE(CreateStream(world, "S", 3)) << first;
    EXPECT_EQ(world.Complaint(), "");
  }
}

TEST(Availability, LeadersAndNewStreamsAvoidAFullDisk) {
  ClusterWorld world(1, 3);
  ASSERT_TRUE(world.StartAll());
  ASSERT_TRUE(CreateStream(world, "S", 3));
  ClusterWorld::Server& full = *world.LeaderOf("S");
  full.disk->set_capacity(8 << 20);
  for (uint64_t round = 1; round <= 3; ++round) {
    world.Pass(4000);
    EXPECT_EQ(world.Ask("S", "x").Number("seq"), round);
    for (const int replicas : {1, 3}) {
      const std::string name = "N" + std::to_string(round) + std::to_string(replicas);
      ASSERT_TRUE(CreateStream(world, name, replicas));
      EXPECT_EQ(world.Ask(name, "x").Number("seq"), 1) << name;
    }
  }
  for (ClusterWorld::Server& server : world.servers) server.disk->set_capacity(8 << 20);
  world.Pass(4000);
  const uint64_t term = full.Find("S")->group().term();
  world.Pass(10'000);
  EXPECT_EQ(full.Find("S")->group().term(), term);
  EXPECT_EQ(world.Ask("$JS.API.STREAM.PURGE.S").Number("purged"), 3);
}

TEST(Availability, AStepDownAvoidsAFullDisk) {
  ClusterWorld world(1, 3);
  ASSERT_TRUE(world.StartAll());
  ASSERT_TRUE(CreateStream(world, "S", 3));
  ClusterWorld::Server& full = world.servers[0];
  full.disk->set_capacity(24 << 20);
  world.Pass(4000);
  for (int round = 0; round < 16; ++round) {
    const ClusterWorld::Server* const before = world.LeaderOf("S");
    const uint64_t term = full.Find("S")->group().term();
    ASSERT_FALSE(world.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S").Has("error"));
    world.Pass(4000);
    EXPECT_NE(world.LeaderOf("S"), before);
    EXPECT_NE(world.LeaderOf("S"), &full);
    EXPECT_EQ(full.Find("S")->group().term(), term + 1);
  }
}

TEST(Availability, ALeaderWithRoomDoesNotFillTheDisksThatItsMajorityNeeds) {
  for (const bool is_other_down : {false, true}) {
    ClusterWorld world(1, 3);
    ASSERT_TRUE(world.StartAll());
    ASSERT_TRUE(CreateStream(world, "S", 3));
    std::vector<ClusterWorld::Server*> followers;
    for (ClusterWorld::Server& server : world.servers) {
      if (&server != world.LeaderOf("S")) followers.push_back(&server);
    }
    followers[0]->disk->set_capacity(24 << 20);
    world.Pass(4000);
    EXPECT_EQ(world.Ask("S", "x").Number("seq"), 1);
    is_other_down ? followers[1]->Kill(false) : followers[1]->disk->set_capacity(24 << 20);
    world.Pass(8000);
    EXPECT_EQ(world.Ask("S", "x").Number("err_code"), 10023);
    EXPECT_EQ(world.Ask("$JS.API.STREAM.PURGE.S").Number("purged"), 1);
    followers[0]->disk->set_capacity(1 << 30);
    world.Pass(4000);
    EXPECT_EQ(world.Ask("S", "x").Number("seq"), 2);
  }
}

TEST(Availability, NewStreamsAvoidAServerThatHasUsedUpItsLimit) {
  ClusterWorld world(1, 3);
  for (auto& server : world.servers) server.settings.options.max_store_bytes = 100'000;
  ASSERT_TRUE(world.StartAll());
  ASSERT_TRUE(CreateStream(world, "BIG", 1));
  for (int i = 0; i < 11; ++i) world.Ask("BIG", std::string(10'000, 'x'));
  world.Pass(1000);
  for (const std::string name : {"A", "B", "C", "D", "E", "F"}) {
    ASSERT_TRUE(CreateStream(world, name, 1));
    EXPECT_EQ(world.Ask(name, "x").Number("seq"), 1) << name;
  }
}

TEST(Availability, ProbesPassWhileStreamsAreCreatedScaledAndDeleted) {
  ClusterWorld world(1, 5);
  ASSERT_TRUE(world.StartAll());
  world.Pass(4000);
  const auto probe_during = [&](const std::string& operation, const std::string& body) {
    bool succeeded = false;
    world.Request(0, "$JS.API.STREAM." + operation, body, {}, 600,
                  [&](const auto& reply) { succeeded = reply && !reply->Has("error"); });
    std::string complaint;
    for (int ms = 0; ms < 707; ++ms) {
      if (complaint.empty()) complaint = world.Complaint();
      world.Pass(1);
    }
    EXPECT_EQ(complaint, "") << operation;
    EXPECT_TRUE(succeeded) << operation;
  };
  for (int i = 0; i < 5; ++i) {
    probe_during("CREATE.S", StreamJson("S", 3));
    probe_during("UPDATE.S", StreamJson("S", 5));
    probe_during("DELETE.S", {});
  }
}

TEST(Availability, EachCreationIsAnsweredHoweverLateTheFirstLeaderComes) {
  for (const uint64_t pause_ms : {4000U, 60'000U}) {
    ClusterWorld world(1, 5);
    for (const size_t i : {1U, 2U}) world.servers[i].settings.server_tags = {"!jetstream"};
    ASSERT_TRUE(world.StartAll());
    world.Pass(4000);
    for (const size_t i : {3U, 4U}) world.servers[i].PauseUntil(world.now() + pause_ms);
    const bool has_leader = pause_ms == 4000;
    EXPECT_EQ(CreateAtOnce(world, 300, StreamJson("S", 3)),
              (std::map<int64_t, int>{{has_leader ? 0 : 10008, 300}}));
    EXPECT_EQ(world.servers[0].Complaint().empty(), has_leader);
  }
}

TEST(Availability, ANewClusterWaitsForItsLastServerBeforeItFindsTooFew) {
  const std::string config = StreamJson("S", 3);
  const std::array<std::string, 3> requests[] = {
      {"STREAM.CREATE.T", StreamJson("T", 3), "did_create"},
      {"STREAM.UPDATE.S", config, R"("num_replicas":3)"},
      {"STREAM.RESTORE.T", R"({"config":)" + StreamJson("T", 3) + "}", "$JS.SNAPSHOT.RESTORE"},
      {"INFO", R"({"martlet_capacity":[)" + config + "]}", R"("refusals":[""])"}};
  for (const auto& [subject, body, expected] : requests) {
    ClusterWorld world(1, 3);
    for (const size_t i : {0U, 1U}) world.servers[i].Start();
    ASSERT_TRUE(world.Await([&] { return world.Complaint().empty(); }));
    ASSERT_TRUE(CreateStream(world, "S", 1));
    world.At(world.now() + 300, [&] { world.servers[2].Start(); });
    const ClusterWorld::Reply reply = world.Ask("$JS.API." + subject, body);
    EXPECT_TRUE(reply.Has(expected)) << subject << ": " << reply.body;
  }
}

TEST(Availability, RequestsBeyondTheBoundGetAnError) {
  ClusterWorld world(1, 3);
  ASSERT_TRUE(world.StartAll());
  for (const size_t i : {1U, 2U}) world.servers[i].Kill(true);
  world.Pass(5000);
  const std::string padding(RequestTable::kWaitingBytesMax / 20, ' ');
  EXPECT_EQ(CreateAtOnce(world, 25, StreamJson("S", 1, padding)),
            (std::map<int64_t, int>{{10008, 25}}));
}

TEST(Availability, ARescueThatSucceedsGivesAMetaLeader) {
  int successes = 0;
  for (uint64_t seed = 1; seed <= 12; ++seed) {
    ClusterWorld world(seed, 5);
    ASSERT_TRUE(world.StartAll());
    world.Pass(1000);
    for (const size_t i : {2U, 3U, 4U}) world.servers[i].Kill(true);
    world.Pass(5000);
    // In every other run, the second server does not hear the request.
    if (seed % 2 == 0) world.Cut(0, 1, true);
    bool succeeded = false;
    world.Request(
        0, "$JS.API.META.RESCUE", {}, {}, 5000,
        [&](const auto& reply) { succeeded = reply && reply->Has("success"); },
        ClusterWorld::kSystemAccount);
    world.Reconnect();
    world.Pass(6000);
    EXPECT_EQ(world.servers[0].cluster().meta().leader() != 0, succeeded) << seed;
    successes += succeeded;
  }
  EXPECT_GE(successes, 6);
}

TEST(Availability, AStreamThatBeganOnOneServerAcknowledgesOnlyWithAMajority) {
  ClusterWorld world(1, 3);
  ASSERT_TRUE(world.StartAll());
  ASSERT_TRUE(CreateStream(world, "S", 3));
  for (int i = 0; i < 20; ++i) world.Ask("S", std::string(50'000, 'x'));
  world.Pass(1000);
  for (const size_t i : {1U, 2U}) {
    world.servers[i].Kill(true);
    world.servers[i].Wipe();
    world.servers[i].Start();
  }
  world.far = &world.servers.front();
  world.far_bytes_in_ms = 100;
  ASSERT_TRUE(world.Await([&] { return world.Ask("S", "new").Number("seq") != 0; })) << world.log;
  EXPECT_GE(std::ranges::count_if(world.servers,
                                  [](ClusterWorld::Server& server) {
                                    const Replica* const replica = server.Find("S");
                                    return replica != nullptr &&
                                           replica->store().log()->state().messages >= 20;
                                  }),
            2);
}

constexpr Incoming kCreation = {.account = subject::kGlobalAccount,
                                .subject = "$JS.API.STREAM.CREATE.S",
                                .reply = "created",
                                .body = R"({"name":"S","num_replicas":3})"};

TEST(Creation, IsAnsweredEachTimeThatAClientRepeatsIt) {
  ClusterWorld world(1, 3);
  ASSERT_TRUE(world.StartAll());
  int answers = 0;
  world.Listen(0, "created", [&](const auto& reply) { answers += reply->Has("did_create"); });
  for (int left = 3; left > 0; --left) world.Publish(0, kCreation);
  world.Pass(5000);
  EXPECT_EQ(answers, 3);
}

TEST(Creation, AvoidsAServerThatHasJustFallenSilent) {
  for (const char* const replicas : {"1", "2"}) {
    for (size_t silent = 1; silent < 3; ++silent) {
      ClusterWorld world(1, 3);
      ASSERT_TRUE(world.StartAll());
      world.Pass(4000);
      world.servers[silent].PauseUntil(world.now() + 60'000);
      // The emptiest server comes first, so one of them would go there.
      for (const std::string name : {"A", "B", "C"}) {
        const auto answer =
            world.Ask("$JS.API.STREAM.CREATE." + name,
                      R"({"name":")" + name + R"(","num_replicas":)" + replicas + "}");
        EXPECT_TRUE(answer.Has("did_create")) << replicas << " " << silent << answer.body;
      }
    }
  }
}

TEST(Creation, IsAnsweredOnceWheneverAMemberRestarts) {
  for (size_t member = 0; member < 3; ++member) {
    for (uint64_t delay_ms = 0; delay_ms < 40; delay_ms += 2) {
      ClusterWorld world(1, 3);
      ASSERT_TRUE(world.StartAll());
      world.Pass(2000);
      const size_t via = (member + 1) % 3;
      std::vector<bool> answers;
      world.Listen(via, "created",
                   [&](const auto& reply) { answers.push_back(reply->Has("did_create")); });
      world.Publish(via, kCreation);
      world.Pass(delay_ms);
      ClusterWorld::Server& server = world.servers[member];
      server.Stop();
      ASSERT_TRUE(world.Await([&] { return !server.is_up(); }));
      server.Start();
      world.Pass(5000);
      EXPECT_EQ(answers, std::vector{true}) << server.name << " after " << delay_ms << " ms";
    }
  }
}

}  // namespace
}  // namespace martlet::jetstream
