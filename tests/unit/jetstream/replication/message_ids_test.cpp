// Each replica knows the ids of messages that have left its stream.
#include <string>

#include <gtest/gtest.h>

#include "scenario.h"

namespace martlet::jetstream {
namespace {

class RemovedIds : public Scenario {
 protected:
  ClusterWorld::Reply Put(int id) {
    return world_.Ask("s.a", "x", "NATS/1.0\r\nNats-Msg-Id: " + std::to_string(id) + "\r\n\r\n");
  }
  void Fill(int first, int last) {
    for (int id = first; id <= last; ++id) ASSERT_EQ(Put(id).Number("seq"), id);
  }
  void ExpectEachLeaderKnows(int last) {
    ASSERT_TRUE(world_.StartAll() && BecomeEqual());
    for (Server& server : world_.servers) {
      // A new member is refused until it votes.
      for (int tries = 0; tries < 60 && &Leader() != &server; ++tries) {
        world_.Ask("$JS.API.STREAM.LEADER.STEPDOWN.S",
                   R"({"placement":{"preferred":")" + server.name + "\"}}");
        world_.Pass(1000);
      }
      ASSERT_EQ(&Leader(), &server);
      Fill(1, last);
    }
  }
};

TEST_F(RemovedIds, OutlastAPowerCutAndAStopOfAllServers) {
  Create(R"("num_replicas":3,"max_msgs":1,"duplicate_window":3600000000000)");
  Fill(1, 20);
  world_.Pass(11'000);  // a checkpoint
  Fill(21, 40);
  for (Server& server : world_.servers) server.Kill(false);
  ExpectEachLeaderKnows(40);
  for (Server& server : world_.servers) Stop(server);
  ExpectEachLeaderKnows(40);
}

TEST_F(RemovedIds, OutlastAKillWhenACompressedBlockReachesBeyondTheCheckpoint) {
  for (Server& server : world_.servers) server.settings.block_bytes = 16 << 10;
  Create(R"("num_replicas":3,"compression":"s2","duplicate_window":3600000000000)");
  Fill(1, 5);
  world_.Pass(30'000);  // a checkpoint
  Fill(6, 10);
  for (int count = 0; count < 3; ++count) Publish(std::string(10'000, 'x'));
  ASSERT_TRUE(world_.Ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":7})").Has("success"));
  world_.Pass(500);
  for (Server& server : world_.servers) server.Kill(true);
  ExpectEachLeaderKnows(10);
}

TEST_F(RemovedIds, ComeWithACopy) {
  for (const std::string storage : {"file", "memory"}) {
    Create(R"("max_msgs":2,"duplicate_window":3600000000000,"storage":")" + storage + "\"");
    Fill(1, 30);
    world_.Ask("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":30})");
    world_.Ask(
        "$JS.API.STREAM.UPDATE.S",
        Config(R"("num_replicas":3,"max_msgs":2,"duplicate_window":3600000000000,"storage":")" +
               storage + "\""));
    ExpectEachLeaderKnows(30);
    Stop(Follower());
    ExpectEachLeaderKnows(30);
    world_.Ask("$JS.API.STREAM.DELETE.S", "");
  }
}

TEST_F(RemovedIds, ComeWithTheRepairOfADamagedReplica) {
  Create(R"("num_replicas":3,"max_msgs":2,"duplicate_window":3600000000000)");
  Fill(1, 30);
  Server& follower = Follower();
  Stop(follower);
  for (const std::string& path : follower.disk->Files()) {
    if (path.starts_with("streams/") && (path.ends_with(".log") || path.ends_with(".sum")))
      follower.disk->Remove(path);
  }
  ExpectEachLeaderKnows(30);
}

}  // namespace
}  // namespace martlet::jetstream
