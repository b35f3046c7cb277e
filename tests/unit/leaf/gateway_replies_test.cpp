#include "leaf/gateway_replies.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::leaf {
namespace {

TEST(GatewayReplies, ARepeatedReplyHasTheNewPrefixAndTime) {
  GatewayReplies replies;
  replies.Add("_GR_.aaaaaa.aaaaaa.in", 0);
  replies.Add("_GR_.bbbbbb.bbbbbb.in", 1);
  EXPECT_EQ(replies.Find("in")->prefixed, "_GR_.bbbbbb.bbbbbb.in");
  EXPECT_FALSE(replies.TakeEnded(GatewayReplies::kKeptMs));
  EXPECT_TRUE(replies.TakeEnded(GatewayReplies::kKeptMs + 1));
  EXPECT_TRUE(replies.empty());
}

TEST(GatewayReplies, TheOldestEndAtTheBound) {
  GatewayReplies replies;
  const std::string name(GatewayReplies::kBytesMax / 3, 'x');
  for (const char* const last : {"1", "2", "3"})
    replies.Add("_GR_.aaaaaa.aaaaaa." + name + last, 0);
  EXPECT_TRUE(replies.TakeEnded(0));
  EXPECT_FALSE(replies.TakeEnded(0));
  EXPECT_EQ(replies.Find(name + "1"), nullptr);
  EXPECT_NE(replies.Find(name + "2"), nullptr);
}

}  // namespace
}  // namespace martlet::leaf
