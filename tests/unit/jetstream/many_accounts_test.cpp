// Accounts that come and go one by one, and idle ones.
#include <string>

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "world.h"

namespace martlet::jetstream {
namespace {

using testing::HasSubstr;

// The world has one space of subjects, so only the global account has an API.
class ManyAccounts : public testing::Test {
 protected:
  ManyAccounts() {
    for (AccountId id = 1; id <= 100; ++id) {
      world.engine().SetAccount(
          {.id = id, .name = std::to_string(id), .limits = &limits, .has_api = false});
    }
    world.engine().RemoveAccount(subject::kGlobalAccount);
    Define();
  }
  void Define(const TierLimits* tiers = nullptr) {
    world.engine().SetAccount(
        {.name = "$G", .limits = &limits, .tiers = tiers, .is_resolved = true});
    world.Work();
  }
  std::string Create(const std::string& name, const std::string& more = {}) {
    return world.Ask("$JS.API.STREAM.CREATE." + name, R"({"name":")" + name + "\"" + more + "}");
  }
  size_t Answers() {
    world.Publish("$JS.API.INFO", {}, "reply");
    world.Work();
    return world.TakeSent("reply").size();
  }

  const AccountLimits limits;
  store::SimulatedDisk disk{1};
  World world{&disk};
};

TEST_F(ManyAccounts, AnIdleOneAnswersEachRequestOnceWhileItWakes) {
  EXPECT_EQ(world.subscriptions(), 1U);
  for (int i = 0; i < 12; ++i) {
    world.Publish("$JS.API.INFO", {}, "queued");
    world.Advance(kSecondNs / 2);
    EXPECT_EQ(Answers(), 1U);
    EXPECT_EQ(world.TakeSent("queued").size(), 1U);
  }
  EXPECT_EQ(world.subscriptions(), 12U);
}

TEST_F(ManyAccounts, OneFromAJwtKeepsAllItsStreamsWhileItIsUnknown) {
  Create("F");
  Create("M", R"(,"storage":"memory")");
  world.Ask("F", "a");
  world.Ask("M", "a");
  world.engine().RemoveAccount(subject::kGlobalAccount);
  world.Work();
  EXPECT_EQ(Answers(), 0U);
  EXPECT_EQ(world.directory().Count().accounts, 100U);
  Define();
  EXPECT_THAT(world.Ask("F", "b"), HasSubstr(R"("seq":2)"));
  EXPECT_THAT(world.Ask("M", "b"), HasSubstr(R"("seq":2)"));
}

TEST_F(ManyAccounts, AStreamThatLosesItsTierKeepsItsMessagesAndTakesNoMore) {
  Create("S");
  world.Ask("S", "a");
  const TierLimits tiers = {{"R3", {}}};
  Define(&tiers);
  EXPECT_THAT(world.Ask("S", "b"), HasSubstr("10120"));
  EXPECT_THAT(world.Ask("$JS.API.INFO", ""), HasSubstr(R"("R1":{"memory":0,"storage":32,)"));
  Define();
  EXPECT_THAT(world.Ask("S", "b"), HasSubstr(R"("seq":2)"));
}

}  // namespace
}  // namespace martlet::jetstream
