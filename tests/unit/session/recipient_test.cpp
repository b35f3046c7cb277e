#include "delivery/recipient.h"

#include <string>

#include <gtest/gtest.h>

#include "world.h"

namespace martlet::session {
namespace {

// A new kind of session, of which neither the delivery nor the other sessions know.
class ToySession final : public FakeConnection, public delivery::Recipient {
 public:
  ToySession(delivery::ShardCore& core, std::string_view filter, int64_t max)
      : Recipient(core, *this, 99) {
    Subscription* const subscription = Subscription::Create(*this, "toy");
    subscription->max = max;
    core.index.Add(core.shard, subject::kGlobalAccount, filter, {}, *subscription);
  }

  void Expire(Subscription& subscription) override {
    core_.index.Remove(core_.shard, subscription);
    Subscription::Destroy(&subscription);
    expired = true;
  }
  bool Settle() override { return false; }
  void OnBytes(std::string_view, base::KeptMemory*) override {}
  void OnResume() override {}
  void Detach() override {}
  void Log(base::LogLevel, std::string_view) const override {}
  WriteLimit write_limit() const override { return {}; }
  void Stall(uint32_t, bool) override {}
  void Hold() override {}
  void Release() override {}

  bool expired = false;
};

TEST(Recipient, OfANewKindGetsMessagesFromAllShardsUpToItsMaximum) {
  World world(2);
  ToySession toy(world.context(0), "a.*", 2);
  for (const unsigned shard : {0, 1, 0}) {
    world.Connect(shard).Feed(Pub("a.b", "hi"));
    world.Settle();
  }
  EXPECT_EQ(toy.outbound().pending_bytes(), 2 * Msg("a.b", "toy", "hi").size());
  EXPECT_TRUE(toy.expired);
}

}  // namespace
}  // namespace martlet::session
