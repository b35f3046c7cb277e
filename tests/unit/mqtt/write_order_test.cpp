#include "mqtt/write_order.h"

#include <string>

#include <gtest/gtest.h>

namespace martlet::mqtt {
namespace {

TEST(MqttWriteOrder, ATagIsReadAsItWasWritten) {
  std::string reply = "$MQTT.JSA.origin.W.7";
  WriteTag{.number = 9, .distance = 2, .attempt = 3, .stream = 55, .is_local = 1}.AppendTo(reply);
  EXPECT_EQ(reply, "$MQTT.JSA.origin.W.7.9.2.3.55.1");
  const WriteTag tag = WriteTag::Parse(reply).value();
  std::string again(tag.writer);
  tag.AppendTo(again);
  EXPECT_EQ(again, reply);
  for (size_t size = 0; size < reply.size(); ++size)
    EXPECT_FALSE(WriteTag::Parse(reply.substr(0, size))) << size;
  EXPECT_FALSE(WriteTag::Parse("$MQTT.JSA.origin.W.7.1.2.3.55.1"));
}

TEST(MqttWriteOrder, AWriteNeedsItsPredecessorOnlyInTheStreamThatItNames) {
  WriteOrder order;
  const WriteTag second = {.writer = "a", .number = 2, .distance = 2, .stream = 5};
  EXPECT_TRUE(WriteOrder().Admit(second, 6));
  EXPECT_TRUE(order.Admit({.writer = "b"}, 5));
  EXPECT_FALSE(order.Admit(second, 5));
  EXPECT_FALSE(order.Admit({.writer = "a", .number = 3, .distance = 1}, 5));
  EXPECT_TRUE(order.Admit({.writer = "a"}, 5));
  EXPECT_TRUE(order.Admit(second, 5));
  EXPECT_TRUE(order.Admit({.writer = "a"}, 5));
  EXPECT_TRUE(order.Admit({.writer = "a", .number = 3, .distance = 1}, 5));
}

TEST(MqttWriteOrder, OnlySilentWritersAreForgotten) {
  WriteOrder order;
  order.Admit({.writer = "silent"}, 5);
  order.Admit({.writer = "busy"}, 5);
  for (uint64_t i = 1; i <= 2 * WriteOrder::kWritersMax; ++i) {
    const std::string other = std::to_string(i);
    order.Admit({.writer = other}, 5);
    ASSERT_TRUE(order.Admit({.writer = "busy", .number = i, .distance = 1}, 5));
  }
  EXPECT_FALSE(order.Admit({.writer = "silent", .number = 1, .distance = 1}, 5));
}

}  // namespace
}  // namespace martlet::mqtt
