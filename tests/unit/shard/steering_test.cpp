#include "shard/client/steering.h"

#include <gtest/gtest.h>

namespace martlet::shard {
namespace {

TEST(Steering, ByCpuIgnoresQueues) {
  Steering steering(SteerBy::kCpu, {4, 2});
  EXPECT_EQ(steering.ShardFor({.cpu = 2, .queue = 9}), 1U);
  EXPECT_EQ(steering.ShardFor({.cpu = 4, .queue = 9}), 0U);
  EXPECT_EQ(steering.ShardFor({.cpu = 0, .queue = 9}), std::nullopt);
}

TEST(Steering, AQueueKeepsItsFirstShard) {
  Steering steering(SteerBy::kQueue, {4, 2});
  EXPECT_EQ(steering.ShardFor({.cpu = 2, .queue = 9}), 1U);
  EXPECT_EQ(steering.ShardFor({.cpu = 4, .queue = 9}), 1U);
  EXPECT_EQ(steering.ShardFor({.cpu = 4, .queue = 0}), 0U);
}

TEST(Steering, QueuesOnOtherCpusAreSharedOutUpToTheBound) {
  Steering steering(SteerBy::kQueue, {4, 2});
  for (uint32_t i = 0; i < Steering::kQueuesMax; ++i) {
    ASSERT_EQ(steering.ShardFor({.cpu = 0, .queue = i + 1}), i % 2);
  }
  EXPECT_EQ(steering.ShardFor({.cpu = 0, .queue = 5000}), std::nullopt);
}

}  // namespace
}  // namespace martlet::shard
