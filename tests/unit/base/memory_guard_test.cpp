#include "base/memory_guard.h"

#include <gtest/gtest.h>

namespace martlet::base {
namespace {

using Change = MemoryGuard::Change;

TEST(MemoryGuard, ChangesOnceAtEachOfTwoMarks) {
  MemoryGuard guard;
  guard.SetLimit(1000);
  EXPECT_EQ(guard.Judge(849), Change::kNone);
  EXPECT_EQ(guard.Judge(850), Change::kShort);
  EXPECT_TRUE(guard.is_short());
  EXPECT_EQ(guard.Judge(990), Change::kNone);
  EXPECT_EQ(guard.Judge(810), Change::kNone);
  EXPECT_EQ(guard.Judge(799), Change::kEnough);
  EXPECT_FALSE(guard.is_short());
}

TEST(MemoryGuard, LetsOneCallerMeasureInEachInterval) {
  MemoryGuard guard;
  EXPECT_FALSE(guard.IsDue(1));  // there is no limit
  guard.SetLimit(1000);
  EXPECT_TRUE(guard.IsDue(1));
  EXPECT_FALSE(guard.IsDue(2));
  EXPECT_TRUE(guard.IsDue(101));
}

TEST(MemoryGuard, AdmitsAFewClientsWhileMemoryIsShort) {
  MemoryGuard guard;
  guard.SetLimit(1000);
  const auto admitted_at = [&](uint64_t used) {
    guard.Judge(used);
    int admitted = 0;
    for (int i = 0; i < 100; ++i) admitted += guard.AdmitConnection() ? 1 : 0;
    return admitted;
  };
  EXPECT_EQ(admitted_at(849), 100);
  EXPECT_EQ(guard.level(), MemoryLevel::kTight);
  EXPECT_EQ(admitted_at(850), 4);
  EXPECT_EQ(admitted_at(919), 4);
  EXPECT_TRUE(guard.AllowsSubscription(7));
  EXPECT_FALSE(guard.AllowsSubscription(8));
  EXPECT_EQ(admitted_at(920), 32);
  EXPECT_EQ(admitted_at(920), 0);
  EXPECT_TRUE(guard.AllowsSubscription(0));
  EXPECT_FALSE(guard.AllowsSubscription(1));
}

TEST(MemoryGuard, CopiesShareTheRoomOfOneMeasurement) {
  MemoryGuard guard;
  guard.SetLimit(100'000'000);
  guard.Judge(81'000'000);
  EXPECT_EQ(guard.ReserveForCopy(600'000), 600'000U);
  EXPECT_EQ(guard.ReserveForCopy(600'000), 400'000U);
  EXPECT_EQ(guard.ReserveForCopy(1), std::nullopt);
  guard.Judge(89'000'000);
  EXPECT_EQ(guard.ReserveForCopy(1), 0U);
}

}  // namespace
}  // namespace martlet::base
