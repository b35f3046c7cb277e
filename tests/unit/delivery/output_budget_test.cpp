#include "delivery/output_budget.h"

#include <array>

#include <gtest/gtest.h>

namespace martlet::delivery {
namespace {

TEST(OutputBudget, HasNothingToSayUpToThreeQuarters) {
  OutputBudget budget(1000);
  for (const uint64_t used : {0U, 500U, 750U}) {
    budget.Look(used);
    EXPECT_FALSE(budget.tight()) << used;
    EXPECT_FALSE(budget.spent()) << used;
    EXPECT_EQ(budget.pace(), 0u) << used;
  }
}

TEST(OutputBudget, ThePaceFallsUntilAllIsUsed) {
  OutputBudget budget(uint64_t{1} << 30);
  uint32_t before = 0;
  for (uint64_t used = (uint64_t{768} << 20) + 1; used < budget.bytes_max(); used += 16 << 20) {
    budget.Look(used);
    EXPECT_TRUE(budget.tight());
    EXPECT_FALSE(budget.spent());
    EXPECT_GT(budget.pace(), before);
    before = budget.pace();
  }
  budget.Look(budget.bytes_max());
  EXPECT_TRUE(budget.spent());
  EXPECT_GE(budget.pace(), before);
  EXPECT_LE(budget.pace(), OutputBudget::kSlowestPace);
  budget.Look(UINT64_MAX);
  EXPECT_EQ(budget.pace(), OutputBudget::kSlowestPace);
  budget.Look(0);
  EXPECT_FALSE(budget.tight());
  EXPECT_FALSE(budget.spent());
}

TEST(OutputBudget, OneShardAloneHasTheFurthest) {
  const std::array<uint64_t, 4> behind = {5, 9, 9, 1};
  for (size_t shard = 0; shard < behind.size(); ++shard) {
    EXPECT_EQ(OutputBudget::HasFurthest(shard, behind), shard == 1) << shard;
  }
  EXPECT_FALSE(OutputBudget::HasFurthest(0, std::array<uint64_t, 2>{}));  // nobody is behind
}

}  // namespace
}  // namespace martlet::delivery
