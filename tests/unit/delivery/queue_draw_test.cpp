#include "delivery/queue_draw.h"

#include <algorithm>
#include <set>

#include <gtest/gtest.h>

namespace martlet::delivery {
namespace {

TEST(QueueDraw, GivesEachMessageToOneShareInOrderAndByWeight) {
  base::Random random(1);
  QueueDraw draw;
  for (const uint32_t weight : {1, 1, 6, 2}) draw.Add({nullptr, 0, 0, weight});
  std::set<uint32_t> seen;
  for (const QueueDraw::Share& share : draw.Draw(10'000, 2, random)) {
    EXPECT_NEAR(share.messages, share.weight * 1000, 200);
    const std::span picks(draw.picks(share), share.messages);
    EXPECT_TRUE(std::is_sorted(picks.begin(), picks.end()));
    for (const uint32_t pick : picks) EXPECT_TRUE(seen.insert(pick).second);
  }
  EXPECT_EQ(seen.size(), 10'000u);
}

TEST(QueueDraw, ForgetsThePreviousRun) {
  base::Random random(1);
  QueueDraw draw;
  for (const uint32_t messages : {9, 2}) {
    draw.Clear();
    draw.Add({nullptr, 1, 0, 3});
    const auto shares = draw.Draw(messages, 0, random);
    ASSERT_EQ(shares.size(), 1u);
    EXPECT_EQ(shares[0].messages, messages);
  }
}

}  // namespace
}  // namespace martlet::delivery
