#include "leaf/gateway_replies.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::leaf {
namespace {

TEST(GatewayReplies, ARepeatedReplyHasTheNewPrefixAndTime) {
  GatewayReplies replies;
  replies.Add("_GR_.aaaaaa.aaaaaa.in", false, 0);
  replies.Add("_GR_.bbbbbb.bbbbbb.in", true, 1);
  EXPECT_EQ(replies.Find("in")->prefixed, "_GR_.bbbbbb.bbbbbb.in");
  EXPECT_EQ(replies.unannounced(), 1U);
  EXPECT_FALSE(replies.TakeEnded(GatewayReplies::kKeptMs));
  EXPECT_TRUE(replies.TakeEnded(GatewayReplies::kKeptMs + 1));
  EXPECT_TRUE(replies.empty());
  EXPECT_EQ(replies.unannounced(), 0U);
}

TEST(GatewayReplies, AResponseIsItsOwnEchoOnlyOnce) {
  GatewayReplies replies;
  replies.Add("_GR_.aaaaaa.aaaaaa.in", false, 0);
  replies.NoteSent("in", "ours");
  replies.Add("_GR_.aaaaaa.aaaaaa.in", false, 1);
  EXPECT_FALSE(replies.TakeEcho("in", "theirs"));
  EXPECT_TRUE(replies.TakeEcho("in", "ours"));
  EXPECT_FALSE(replies.TakeEcho("in", "ours"));
}

TEST(GatewayReplies, TheOldestEndAtTheBound) {
  GatewayReplies replies;
  const std::string name(GatewayReplies::kBytesMax / 3, 'x');
  for (const char* const last : {"1", "2", "3"})
    replies.Add("_GR_.aaaaaa.aaaaaa." + name + last, true, 0);
  EXPECT_TRUE(replies.TakeEnded(0));
  EXPECT_FALSE(replies.TakeEnded(0));
  EXPECT_EQ(replies.Find(name + "1"), nullptr);
  EXPECT_NE(replies.Find(name + "2"), nullptr);
}

}  // namespace
}  // namespace martlet::leaf
