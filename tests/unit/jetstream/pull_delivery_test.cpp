// Pull requests that wait: for an update of the priority policy, or for other consumers.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "world.h"

namespace martlet::jetstream {
namespace {

class PolicyUpdate : public testing::Test {
 protected:
  PolicyUpdate() { world.Ask("$JS.API.STREAM.CREATE.S", R"({"name":"S","storage":"memory"})"); }

  void SetPolicy(const std::string& policy) {
    const std::string groups = policy == "none" ? "" : R"(,"priority_groups":["g"])";
    ASSERT_THAT(
        world.Ask("$JS.API.CONSUMER.CREATE.S.c",
                  R"({"stream_name":"S","config":{"durable_name":"c","ack_policy":"explicit",)"
                  R"("priority_policy":")" +
                      policy + '"' + groups + "}}"),
        testing::HasSubstr("\"config\""));
  }
  void Pull(const std::string& inbox, int priority = 0) {
    world.Publish("$JS.API.CONSUMER.MSG.NEXT.S.c",
                  R"({"batch":1,"group":"g","priority":)" + std::to_string(priority) + "}", inbox);
    world.Work();
  }

  World world{nullptr};
};

TEST_F(PolicyUpdate, EndsAPinAndItsTimer) {
  SetPolicy("pinned_client");
  Pull("pinned");
  world.Ask("S", "1");
  ASSERT_EQ(world.TakeSent("pinned").size(), 1u);
  SetPolicy("none");
  world.Pass(600 * kSecondNs);
  EXPECT_TRUE(world.TakeSent("$JS.EVENT.ADVISORY.CONSUMER.UNPINNED.S.c").empty());
  Pull("other");
  EXPECT_EQ(world.TakeSent("other").size(), 1u);
}

TEST_F(PolicyUpdate, OrdersTheWaitingRequests) {
  SetPolicy("overflow");
  Pull("low", 5);
  Pull("high", 1);
  SetPolicy("prioritized");
  world.Ask("S", "1");
  EXPECT_EQ(world.TakeSent("high").size(), 1u);
}

TEST(LargeMessages, ConsumersShareATurn) {
  constexpr size_t kMessages = 40;
  World world(nullptr);
  world.Ask("$JS.API.STREAM.CREATE.S", R"({"name":"S","storage":"memory"})");
  for (size_t i = 0; i < kMessages; ++i) world.Ask("S", std::string(128 << 10, 'x'));
  for (const std::string name : {"a", "b"}) {
    world.Ask("$JS.API.CONSUMER.CREATE.S." + name,
              R"({"stream_name":"S","config":{"durable_name":")" + name + R"("}})");
  }
  for (const std::string name : {"a", "b"})
    world.Publish("$JS.API.CONSUMER.MSG.NEXT.S." + name, std::to_string(kMessages), "in");
  world.Work();
  std::string order;
  for (const World::Sent& one : world.TakeSent("in")) order += one.reply.at(sizeof("$JS.ACK.S"));
  EXPECT_EQ(order.size(), 2 * kMessages);
  EXPECT_THAT(order, testing::Not(testing::ContainsRegex("a{5}|b{5}")));
}

}  // namespace
}  // namespace martlet::jetstream
