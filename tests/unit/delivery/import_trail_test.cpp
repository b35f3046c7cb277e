#include "delivery/import_trail.h"

#include <gtest/gtest.h>

namespace martlet::delivery {
namespace {

TEST(ImportTrailTest, EndsOnlyWhereItHasBeen) {
  Message message;
  message.set_leaf_origin("origin");
  std::string buffer;
  SetTrail(message, "0123456789", TrailStepOf("east", "A", "news"), buffer);
  EXPECT_EQ(message.leaf_origin(), "origin");
  EXPECT_TRUE(IsTrail(message.trail()));
  EXPECT_TRUE(EndsAt(message.trail(), TrailStepOf("east", "A", "news")));
  EXPECT_FALSE(EndsAt(message.trail(), TrailStepOf("west", "A", "news")));
  EXPECT_FALSE(EndsAt(message.trail(), TrailStepOf("east", "B", "news")));
  EXPECT_FALSE(EndsAt(message.trail(), TrailStepOf("east", "A", "other")));
}

TEST(ImportTrailTest, AFullOneEndsAnywhereAndDoesNotGrow) {
  const std::string full(kTrailBytesMax, '0');
  const TrailStep step = TrailStepOf("east", "A", "news");
  Message message;
  std::string buffer;
  SetTrail(message, full, step, buffer);
  EXPECT_EQ(message.trail(), full);
  EXPECT_TRUE(EndsAt(full, step));
}

TEST(ImportTrailTest, NoQueueGroupPassesForItsMark) {
  for (const std::string_view groups :
       {"", "q", "a-long-name &0123456789", "x&0123456789 &0123456789"}) {
    std::string_view queues = groups;
    EXPECT_EQ(TakeTrailMark(queues), "");
    MarkedQueues marked = WithMark({}, queues);
    AppendTrailMark("0123456789", marked);
    queues = ViewOf(marked);
    EXPECT_EQ(TakeTrailMark(queues), "0123456789");
    EXPECT_EQ(queues, groups);
  }
}

}  // namespace
}  // namespace martlet::delivery
