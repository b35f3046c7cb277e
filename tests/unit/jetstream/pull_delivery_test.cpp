// Updates of the priority policy while requests wait.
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

}  // namespace
}  // namespace martlet::jetstream
