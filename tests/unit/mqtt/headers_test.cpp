#include "mqtt/headers.h"

#include <algorithm>
#include <string>

#include <gtest/gtest.h>

#include "fresh_seeds.h"
#include "mqtt/properties.h"
#include "rounds.h"
#include "samples.h"

namespace martlet::mqtt {
namespace {

// A block with these lines, which end with `|`.
std::string Block(std::string_view lines) {
  std::string block(kHeadersBegin);
  for (const char c : lines) block += c == '|' ? std::string("\r\n") : std::string(1, c);
  return block + "\r\n";
}

std::string PropertiesOf(std::string_view block, bool is_stored, std::string_view reply = {}) {
  std::string properties;
  AppendHeadersAsProperties(block, reply, is_stored, properties);
  return properties;
}

std::string RandomProperties(base::Random& random) {
  const auto text = [&] {
    return RandomText(random, 2,
                      {"a", " ", ":", "=", "%", "%41", "é", "/", ".", "q2-", "Nats-Msg-Id",
                       "nats-rollup", "Nats-Service-Error", "Martlet-", "Nmqtt-Pub", "Nmqtt-Id",
                       "Nmqtt-Subject", "content-TYPE"});
  };
  std::string block;
  const auto maybe = [&](const Property& property) {
    if (random.Below(2) == 0) AppendProperty(property, block);
  };
  maybe({PropertyId::kUser, 0, text(), text()});
  maybe({PropertyId::kPayloadFormat, random.Below(2)});
  maybe({PropertyId::kContentType, 0, text()});
  maybe({PropertyId::kResponseTopic, 0, text() + "r"});
  maybe({PropertyId::kCorrelationData, 0, RandomText(random, 4, {{"\0", 1}, "\r\n", "\xff"})});
  maybe({PropertyId::kUser, 0, "Nats-Msg-Id", text()});
  maybe({PropertyId::kUser, 0, text(), text()});
  return block;
}

void ExpectNoCommand(std::string_view block, std::string_view except = {}) {
  ForEachHeader(block, [&](std::string_view name, std::string_view) {
    const bool is_command = base::EqualNoCase(name.substr(0, 5), "nats-") ||
                            base::EqualNoCase(name.substr(0, 8), "martlet-");
    EXPECT_TRUE(!is_command || name == except) << block;
  });
}

TEST(MqttHeaders, PropertiesComeBackInOrderFromEachCopyAndCommandNothing) {
  base::Random random(FreshSeed(3));
  for (int round = 0; round < Rounds(2000) && !HasFailure(); ++round) {
    const std::string properties = RandomProperties(random);
    const bool retain = random.Below(2) == 0;
    std::string live;
    MakeHeaders({.qos = 2, .retain = retain, .from = "hash"}, properties, 0, live);
    const std::string stored = StoredHeaders(live);
    const std::string held = HeldHeaders(live, "a.b", retain);
    std::string released;
    EXPECT_EQ(ReleasedHeaders(held, released), "a.b");
    EXPECT_EQ(released, live);
    EXPECT_EQ(PropertiesOf(live, false), properties) << live;
    EXPECT_EQ(PropertiesOf(stored, true), properties) << stored;
    ExpectNoCommand(live, "Nats-Msg-Id");
    ExpectNoCommand(stored);
    ExpectNoCommand(held);
    const Marks marks = ReadMarks(stored);
    EXPECT_TRUE(marks.qos == 2 && marks.retain == retain && marks.from == "hash") << stored;
  }
}

TEST(MqttHeaders, NamesAreAStoredFormat) {
  std::string block;
  MakeHeaders({}, {}, 0, block);
  EXPECT_EQ(block, kPlainHeaders);
  MakeHeaders({.qos = 1, .retain = true, .from = "h"},
              Bytes("01 01 02 00000002 03 <a/b> 08 <r/1> 09 <hi> 23 0001 26 <k> <v>"
                    "26 <Nats-TTL> <1 s> 26 <Nats-Msg-Id> <7>"),
              500, block);
  EXPECT_EQ(StoredHeaders(block),
            Block("Nmqtt-Pub:1|Nmqtt-Retain:1|Nmqtt-From:h|Nmqtt-Format:1|Nmqtt-Expires:2500|"
                  "Content-Type:a/b|Nmqtt-Response:r.1|Nmqtt-Correlation:aGk=|k:v|"
                  "Nmqtt-Prop:Nats-TTL=1%20s|Nmqtt-Id:7|"));

  // As nats-server 2.15.4 holds a retained message.
  const std::string held = Block("Nmqtt-Pub:25|Nmqtt-Subject:a.x|");
  EXPECT_EQ(ReleasedHeaders(held, block), "a.x");
  EXPECT_EQ(block, Block("Nmqtt-Pub:2|Nmqtt-Retain:1|"));
  EXPECT_EQ(HeldHeaders(block, "a.x", true), held);
}

TEST(MqttHeaders, ThoseOfANatsClientBecomeValidProperties) {
  const struct {
    const char* lines;
    const char* reply;
    const char* properties;
  } cases[] = {
      {"content-type: a|Content-Type:b|", "", "03 <a>"},
      {"Nmqtt-Response:own|", "in.1", "08 <own>"},
      {"Nmqtt-Response:a.#|", "in.1", "08 <in/1>"},
      {"", "$JS.ACK.S.C.1.1.1.1.0", ""},
      {"a:\xff|b:\x01|no colon|Nmqtt-Prop:c=%00|Nmqtt-Correlation:!|", "", ""},
      {"Nats-Stream:S|Nats-Msg-Id:q2-1|Nats-Service-Error:no|", "", "26 <Nats-Service-Error> <no>"},
      {"Nmqtt-Prop:%4|", "", "26 <%4> <>"}};
  for (const auto& one : cases)
    EXPECT_EQ(PropertiesOf(Block(one.lines), false, one.reply), Bytes(one.properties)) << one.lines;
  EXPECT_EQ(PropertiesOf(Block("a:" + std::string(kFieldBytesMax + 1, 'x') + "|"), false), "");

  const std::string foreign = Block("Nats-Rollup:all|a:x\rNats-TTL:1|Nmqtt-Pub:2|k: v|");
  EXPECT_EQ(StoredHeaders(foreign), Block("Nmqtt-Pub:2|k:v|"));
  EXPECT_EQ(ResponseHeaders(Block("Nmqtt-Retain:1|Nats-Service-Error:no|k:v|"), "aGk="),
            Block("Nmqtt-Pub:0|Nats-Service-Error:no|k:v|Nmqtt-Correlation:aGk=|"));
}

TEST(MqttHeaders, ExpiryIsRoundedUp) {
  const Marks marks = ReadMarks(Block("Nmqtt-Expires:5000|"));
  EXPECT_EQ(marks.SecondsLeft(3999), 2U);
  EXPECT_EQ(marks.SecondsLeft(4000), 1U);
  EXPECT_EQ(marks.SecondsLeft(4999), 1U);
  EXPECT_FALSE(marks.SecondsLeft(5000));
  EXPECT_EQ(Marks().SecondsLeft(5000), 0U);
  EXPECT_EQ(Marks{.expires_ms = INT64_MAX}.SecondsLeft(1), UINT32_MAX);
}

}  // namespace
}  // namespace martlet::mqtt
