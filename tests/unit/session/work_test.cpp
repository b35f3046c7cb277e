#include "delivery/work.h"

#include <string>

#include <gtest/gtest.h>

#include "world.h"

namespace martlet::session {
namespace {

class SharesTest : public testing::Test {
 protected:
  World world_{1};
  const Session& one_ = world_.Connect(0).session;
  const Session& other_ = world_.Connect(0).session;
  Shares shares_;
};

TEST_F(SharesTest, ManyGreedyConnectionsShareARound) {
  uint64_t steps = 1000;
  shares_.BeginTurn(steps);
  for (int i = 0; i < 64; ++i) steps = shares_.Begin(one_, steps);  // each uses all that it gets
  EXPECT_EQ(steps, 1000 + Shares::kRoundSteps + 62 * Shares::kSmallSteps);
}

TEST_F(SharesTest, TheNextRoundBeginsAnew) {
  shares_.BeginTurn(0);
  EXPECT_TRUE(shares_.RoundEnds(Shares::kRoundSteps));
  shares_.BeginRound(Shares::kRoundSteps);
  EXPECT_FALSE(shares_.RoundEnds(Shares::kRoundSteps));
  EXPECT_EQ(shares_.Begin(one_, Shares::kRoundSteps), Shares::kRoundSteps + Shares::kShareSteps);
}

TEST_F(SharesTest, NamesWhoeverUsedMostOfTheTurnInOneShare) {
  shares_.BeginTurn(0);
  shares_.Begin(other_, 0);
  shares_.Begin(one_, 10);
  shares_.Begin(other_, 110);
  EXPECT_EQ(shares_.Greediest(120, 120), &one_);
  EXPECT_EQ(shares_.Greediest(500, 500), &other_);
  EXPECT_EQ(shares_.Greediest(500, 1000), nullptr);  // most of it was something else
  shares_.Forget(other_);
  EXPECT_EQ(shares_.Greediest(500, 500), nullptr);
}

// Each asks for more than a share. The last one gets its small share in the first turn all the
// same.
TEST(Turn, OfManyGreedyConnectionsIsBounded) {
  World world(1);
  constexpr int kClients = 40;
  std::string lines;
  for (int i = 0; i < 3000; ++i)
    lines += "SUB a." + std::to_string(i) + " " + std::to_string(i) + "\r\n";
  std::vector<Client*> clients;
  for (int i = 0; i < kClients; ++i) clients.push_back(&world.Connect(0));
  ShardContext& context = world.context(0);
  const uint64_t before = context.Steps();
  context.shares.BeginTurn(before);
  for (Client* client : clients) client->Feed(lines + "PING\r\n");
  EXPECT_LT(context.Steps() - before, Shares::kRoundSteps + Shares::kSmallSteps * 2 * kClients);
  EXPECT_GT(clients.back()->session.subscriptions().size(), 0u);
  context.shares = {};
  world.Settle();
  for (Client* client : clients) EXPECT_EQ(client->Take(), "PONG\r\n");
}

TEST(Work, MistakesCostSteps) {
  World world(1);
  Client& client = world.Connect(0);
  const uint64_t before = world.context(0).work().operations;
  client.Feed("PING\r\n");
  EXPECT_EQ(world.context(0).work().operations, before + 1);
  client.Feed("SUB a..b 1\r\n");
  EXPECT_EQ(world.context(0).work().operations, before + 2 + ShardContext::kErrorSteps);
}

}  // namespace
}  // namespace martlet::session
