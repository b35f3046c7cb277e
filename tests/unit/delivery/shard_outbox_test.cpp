#include "delivery/shard_outbox.h"

#include <span>
#include <vector>

#include <gtest/gtest.h>

namespace martlet::delivery {
namespace {

size_t DrainSome(ShardOutbox& outbox, size_t records_max) {
  return outbox.Drain(records_max, [](std::span<const char>) {});
}

TEST(ShardOutbox, WakesOnlySleepersThatHaveRecordsAndEachOnce) {
  Interconnect interconnect(64, 1 << 16);
  ShardOutbox sender(interconnect, 63);
  for (unsigned member = 0; member < 65; ++member) interconnect.MarkSleeping(member);
  interconnect.MarkAwake(5);
  std::vector<unsigned> woken;
  for (int turn = 0; turn < 2; ++turn) {
    for (const unsigned to : {64U, 5U, 62U}) sender.SendPlain(to, StallRecord{});
    sender.Publish([&](unsigned member) { woken.push_back(member); });
  }
  EXPECT_EQ(woken, (std::vector{62U, 64U}));
  for (unsigned member = 0; member < 65; ++member)
    EXPECT_EQ(interconnect.HasWork(member), member == 5 || member == 62 || member == 64) << member;
}

TEST(ShardOutbox, WhatADrainLeavesIsStillWork) {
  Interconnect interconnect(2, 1 << 16);
  ShardOutbox receiver(interconnect, 0);
  for (const unsigned from : {1U, interconnect.control()}) {
    ShardOutbox sender(interconnect, from);
    for (int i = 0; i < 3; ++i) sender.SendPlain(0, StallRecord{});
    EXPECT_FALSE(interconnect.HasWork(0));
    sender.Publish([](unsigned) {});
    EXPECT_EQ(DrainSome(receiver, 2), 2u);
    EXPECT_TRUE(interconnect.HasWork(0));
    EXPECT_EQ(DrainSome(receiver, 2), 1u);
    EXPECT_FALSE(interconnect.HasWork(0));
  }
}

}  // namespace
}  // namespace martlet::delivery
