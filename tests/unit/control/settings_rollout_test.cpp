#include "control/reload/settings_rollout.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::control {
namespace {

struct Rollout : testing::Test {
  const session::ServerSettings first{Options(), proto::ServerInfo()};
  std::vector<bool> told_clients;  // of each rollout
  SettingsRollout rollout{first, "east", 2, [this](const session::ServerSettings&, bool tell) {
                            told_clients.push_back(tell);
                          }};
};

TEST_F(Rollout, EndsWithTheAnswerOfTheLastShard) {
  Options options;
  options.max_payload_bytes = 77;
  rollout.Begin(options, {}, true);
  EXPECT_EQ(rollout.current().info.max_payload, 77);
  EXPECT_FALSE(rollout.OnTaken());
  EXPECT_TRUE(rollout.busy());
  EXPECT_TRUE(rollout.OnTaken());
  rollout.CatchUp();
  EXPECT_FALSE(rollout.busy());
}

TEST_F(Rollout, NewsFromTheClusterWaitsForTheRunningOne) {
  rollout.SetClusterName("west");
  rollout.CatchUp();
  rollout.SetClientUrls({"a:1"}, {});
  rollout.CatchUp();
  EXPECT_EQ(told_clients, std::vector{false});
  rollout.OnTaken();
  rollout.OnTaken();
  rollout.CatchUp();
  EXPECT_EQ(told_clients, (std::vector{false, true}));
  EXPECT_EQ(rollout.current().info.cluster, "west");
  EXPECT_EQ(rollout.current().info.connect_urls, std::vector<std::string>{"a:1"});
}

}  // namespace
}  // namespace martlet::control
