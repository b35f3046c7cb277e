#include "delivery/carried_accounts.h"

#include <gtest/gtest.h>

#include "proto/pool_slot.h"

namespace martlet::delivery {
namespace {

using subject::kGlobalAccount;

class CarriedAccountsTest : public testing::Test {
 protected:
  Accounts all_;
  const AccountId system_ = all_.NumberOf("$SYS");
  CarriedAccounts accounts_{all_};
};

TEST_F(CarriedAccountsTest, WithoutAPoolThereAreAll) {
  EXPECT_TRUE(accounts_.Assign("", 0, 0, {}));
  EXPECT_TRUE(accounts_.has(kGlobalAccount));
  EXPECT_TRUE(accounts_.has(system_));
  EXPECT_FALSE(accounts_.Assign("", 0, 0, {}));
}

TEST_F(CarriedAccountsTest, OfAPoolThoseOfTheSlotThatHaveNoRouteOfTheirOwn) {
  const int64_t slot = proto::PoolSlot("$G", 3);
  accounts_.Assign("", slot, 3, {"$SYS"});
  EXPECT_TRUE(accounts_.has(kGlobalAccount));
  EXPECT_FALSE(accounts_.has(system_));
  accounts_.Assign("", slot, 3, {"$SYS", "$G"});
  EXPECT_FALSE(accounts_.has(kGlobalAccount));
  accounts_.Assign("", (slot + 1) % 3, 3, {"$SYS"});
  EXPECT_FALSE(accounts_.has(kGlobalAccount));
}

TEST_F(CarriedAccountsTest, LinesOfADedicatedRouteNameNone) {
  accounts_.Assign("$SYS", 0, 3, {});
  EXPECT_FALSE(accounts_.has(kGlobalAccount));
  EXPECT_TRUE(accounts_.has(system_));
  EXPECT_EQ(accounts_.Find(""), system_);
  EXPECT_EQ(accounts_.NameInLine(system_), "");
}

TEST_F(CarriedAccountsTest, OtherLinesNameTheirs) {
  accounts_.Assign("", 0, 0, {});
  EXPECT_EQ(accounts_.Find("$SYS"), system_);
  EXPECT_EQ(accounts_.Find("elsewhere"), std::nullopt);
  const auto mentioned = accounts_.FindOrAdd("elsewhere");
  ASSERT_TRUE(mentioned);
  EXPECT_EQ(accounts_.Find("$G"), kGlobalAccount);
  EXPECT_EQ(accounts_.Find("elsewhere"), mentioned);
  EXPECT_EQ(all_.NumberOf("elsewhere"), *mentioned);
  EXPECT_EQ(accounts_.NameInLine(kGlobalAccount), "$G");
}

}  // namespace
}  // namespace martlet::delivery
