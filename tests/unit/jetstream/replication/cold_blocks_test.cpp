// Replicas whose old blocks have no entries in memory.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cluster_world.h"
#include "scenario.h"

namespace martlet::jetstream {
namespace {

class ColdReplicas : public Scenario {
 protected:
  void SetUp() override {
    Create();
    for (int i = 0; i < 300; ++i) Publish("some text", i % 2 == 0 ? "s.a" : "s.b");
    world_.Pass(30'000);
  }
};

TEST_F(ColdReplicas, AFollowerThatCannotReadAppliesTheRemovalLater) {
  for (const std::string body : {R"({"seq":100})", R"({"seq":160,"no_erase":true})"}) {
    Server& follower = Follower();
    follower.disk->set_fault([](const std::string& path) { return path.starts_with("streams/"); });
    ASSERT_TRUE(world_.Ask("$JS.API.STREAM.MSG.DELETE.S", body).Has("success"));
    ASSERT_GT(Publish("later"), 300U);
    world_.Pass(3000);
    EXPECT_FALSE(follower.Find("S")->store().is_loaded());
    follower.disk->Heal();
    EXPECT_TRUE(BecomeEqual());
    world_.Pass(30'000);  // or a pending write would meet the next fault first
  }
  EXPECT_EQ(Messages(), 300U);
  EXPECT_THAT(world_.log, testing::Not(testing::HasSubstr("differs from")));
}

TEST_F(ColdReplicas, ARollbackUndoesRemovalsInOldBlocks) {
  Server& leader = Leader();
  Isolate(leader);
  world_.Request(IndexOf(leader), "$JS.API.STREAM.PURGE.S", R"({"filter":"s.a"})", {}, 5000,
                 [](const auto&) {});
  ASSERT_TRUE(
      world_.Await([&] { return leader.Find("S")->store().log()->state().messages == 150; }));
  world_.Pass(15'000);
  world_.Reconnect();
  EXPECT_TRUE(BecomeEqual());
  EXPECT_EQ(Messages(), 300U);
  EXPECT_THAT(world_.log, testing::Not(testing::HasSubstr("differs from")));
}

TEST_F(ColdReplicas, ALeaderThatHasLostABlockPurgesNothingByGuess) {
  store::SimulatedDisk& disk = *Leader().disk;
  int blocks = 0;
  for (const std::string& path : disk.Files()) {
    if (path.starts_with("streams/") &&
        (path.ends_with(".sum") || (path.ends_with(".log") && ++blocks == 3)))
      disk.Remove(path);
  }
  world_.Ask("$JS.API.STREAM.PURGE.S", R"({"filter":"s.a"})");
  ASSERT_TRUE(BecomeEqual());
  for (uint64_t at = 2; at <= 300; at += 2)
    EXPECT_TRUE(Leader().Find("S")->store().log()->Has(at)) << at;
  EXPECT_THAT(world_.log, testing::HasSubstr("is repaired"));
}

}  // namespace
}  // namespace martlet::jetstream
