#include "base/shrink.h"

#include <memory>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::base {
namespace {

TEST(ShrinkToFit, KeepsTheItemsAndNothingElse) {
  std::vector<std::unique_ptr<int>> items(1000);
  items.resize(1);
  items.front() = std::make_unique<int>(7);
  ShrinkToFit(items);
  EXPECT_EQ(items.capacity(), 1);
  EXPECT_EQ(*items.at(0), 7);
  items.clear();
  ShrinkToFit(items);
  EXPECT_EQ(items.capacity(), 0);
}

}  // namespace
}  // namespace martlet::base
