// A simulated cluster of three servers with a stream S.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "cluster_world.h"

namespace martlet::jetstream {

class Scenario : public testing::Test {
 protected:
  using Server = ClusterWorld::Server;

  void TearDown() override {
    if (HasFailure()) ADD_FAILURE() << world_.log;
  }
  void Create(const std::string& members = R"("num_replicas":3)") {
    ASSERT_TRUE(world_.StartAll());
    ASSERT_TRUE(world_.Ask("$JS.API.STREAM.CREATE.S", Config(members)).Has("did_create"));
    world_.Pass(1000);
  }
  static std::string Config(const std::string& members) {
    return R"({"name":"S","subjects":["s.*"],)" + members + "}";
  }
  uint64_t Publish(const std::string& body, const std::string& subject = "s.a") {
    return world_.Ask(subject, body).Number("seq");
  }
  Server& Leader() {
    EXPECT_TRUE(world_.Await([&] { return world_.LeaderOf("S") != nullptr; }));
    Server* const leader = world_.LeaderOf("S");
    return leader != nullptr ? *leader : world_.servers.front();
  }
  Server& Follower() { return world_.servers[(IndexOf(Leader()) + 1) % 3]; }
  static size_t IndexOf(const Server& server) {
    return static_cast<size_t>(server.name.back() - '0');
  }
  void Isolate(const Server& server) {
    for (size_t other = 0; other < 3; ++other) {
      if (other == IndexOf(server)) continue;
      world_.Cut(IndexOf(server), other, false);
      world_.Cut(other, IndexOf(server), false);
    }
  }
  bool BecomeEqual() {
    return world_.Await([&] {
      const Server* const leader = world_.LeaderOf("S");
      return leader != nullptr && world_.Complaint().empty() &&
             std::ranges::all_of(world_.servers, [&](Server& one) {
               const Replica* const replica = one.Find("S");
               return replica != nullptr && ContentOf(*replica) == ContentOf(*Leader().Find("S"));
             });
    });
  }
  uint64_t Messages() { return world_.Ask("$JS.API.STREAM.INFO.S").Number("messages"); }
  static std::string FirstBlock(const Server& server) {
    const std::vector<std::string> files = server.disk->Files();
    return *std::ranges::find_if(files, [](const auto& path) {
      return path.starts_with("streams/") && path.ends_with(".log");
    });
  }
  void Stop(Server& server) {
    server.Stop();
    ASSERT_TRUE(world_.Await([&] { return !server.is_up(); }));
  }

  ClusterWorld world_{1, 3};
};

}  // namespace martlet::jetstream
