#include <array>
#include <string>

#include <gtest/gtest.h>

#include "mqtt/decode.h"
#include "mqtt/encode.h"
#include "mqtt/packet_reader.h"
#include "samples.h"

namespace martlet::mqtt {
namespace {

class MqttDecode : public testing::Test {
 protected:
  Packet Parse(std::string_view notation) {
    bytes_ = Bytes(notation);
    PacketReader reader;
    Packet packet;
    reader.Push(bytes_);
    EXPECT_EQ(reader.Next(SIZE_MAX, packet), PacketReader::Result::kPacket);
    return packet;
  }
  template <class Fields>
  Fields Accepted(std::string_view notation) {
    Fields fields;
    EXPECT_EQ(Decode(Parse(notation), Version::k5, fields).text, "");
    return fields;
  }
  // Version 0: it is the first packet.
  Fault FaultOf(int level, std::string_view notation) {
    const Packet packet = Parse(notation);
    const auto version = static_cast<Version>(level);
    const auto as = [&](auto fields) { return Decode(packet, version, fields); };
    if (Connect connect; level == 0) return Decode(packet, connect);
    if (const Fault fault = CheckFixedHeader(packet, version)) return fault;
    if (packet.type() == PacketType::kPublish) return as(Publish());
    if (packet.type() <= PacketType::kPubcomp) return as(Ack());
    if (packet.type() <= PacketType::kUnsubscribe) return as(Subscribe());
    return packet.type() == PacketType::kDisconnect ? as(Disconnect()) : Fault();
  }

 private:
  std::string bytes_;
};

TEST_F(MqttDecode, EachFaultHasItsReasonCode) {
  const struct {
    int version;
    const char* packet;
    int reason;
  } cases[] = {
      {0, "10[<MQTT> 04 02 0000 <>]", 0},
      {0, "10[<MQTT> 04 00 0000 <>]", 0x85},
      {0, "10[<MQTT> 05 00 0000 [] <>]", 0},
      {0, "10[<MQIsdp> 03 02 0000 <>]", 0x85},
      {0, "14[<MQIsdp> 03 01 0000 <c>]", 0},  // bits that 3.1 does not use
      {0, "14[<MQTT> 04 02 0000 <c>]", 0x81},
      {0, "10[<MQTT> 04 03 0000 <c>]", 0x81},
      {0, "10[<MQTX> 04 02 0000 <c>]", 0x81},
      {0, "10[<MQTT> 03 02 0000 <c>]", 0x84},
      {0, "10[<MQTT> 06 02 0000 <c>]", 0x84},
      {0, "10[<MQTT> 04 1e 0000 <c> <t> <>]", 0x81},  // a will with QoS 3
      {0, "10[<MQTT> 04 22 0000 <c>]", 0x81},         // retained, but no will
      {0, "10[<MQTT> 04 42 0000 <c> <p>]", 0x81},     // a password alone
      {0, "10[<MQTT> 05 42 0000 [] <c> <p>]", 0},
      {0, "10[<MQTT> 04 82 0000 <c>]", 0x81},
      {0, "10[<MQTT> 04 02 0000 <c> 00]", 0x81},
      {0, "10[<MQTT> 04 02 0000 <\xff>]", 0x81},
      {0, "10[<MQTT> 05 02 0000 [] <\xff>]", 0x85},
      {0, "10[<MQTT> 05 02 0000 [15 <m>] <c>]", 0x8c},
      {0, "10[<MQTT> 05 02 0000 [16 <d>] <c>]", 0x82},
      {0, "10[<MQTT> 05 02 0000 [21 0000] <c>]", 0x82},
      {0, "10[<MQTT> 05 02 0000 [27 00000000] <c>]", 0x82},
      {0, "10[<MQTT> 05 06 0000 [] <c> [23 0001] <t> <>]", 0x82},
      {4, "10[]", 0x82},
      {4, "00[]", 0x82},
      {4, "20[0000]", 0x82},
      {5, "f0[]", 0x82},
      {4, "36[<t> 0001]", 0x81},
      {4, "38[<t>]", 0x81},
      {4, "3a[<t> 0001]", 0},
      {4, "32[<t> 0000]", 0x82},
      {4, "32[<t> 00]", 0x81},
      {4, "30[<>]", 0x81},
      {5, "30[<> [23 0001]]", 0},
      {5, "30[<t> [23 0000]]", 0x94},
      {5, "30[<t>]", 0x81},
      {5, "30[<t> 80 00]", 0x81},  // a length that is not in its shortest form
      {5, "30[<t> [7f 00]]", 0x81},
      {5, "30[<t> [02 0000]]", 0x81},
      {5, "30[<t> [26 <a> <b\r\n>]]", 0x81},
      {5, "30[<t> [26 <a> <b> 26 <a> <b>]]", 0},
      {5, "30[<t> [01 00 01 00]]", 0x82},
      {5, "30[<t> [01 02]]", 0x82},
      {5, "30[<t> [0b 01]]", 0x82},
      {5, "30[<t> [08 <a/#>]]", 0x82},
      {4, "40[0000]", 0x82},
      {4, "40[0001 00]", 0x81},
      {4, "42[0001]", 0x81},
      {4, "60[0001]", 0x81},
      {4, "6a[0001]", 0x81},
      {3, "6a[0001]", 0},
      {5, "40[0001 92]", 0x82},
      {5, "70[0001 92 [1f <why>]]", 0},
      {5, "70[0001 80]", 0x82},
      {4, "82[0001]", 0x81},
      {4, "82[0000 <a> 00]", 0x81},
      {4, "82[0001 <> 00]", 0x81},
      {4, "82[0001 <a>]", 0x81},
      {4, "82[0001 <a> 03]", 0x81},
      {4, "82[0001 <a> 04]", 0x81},
      {5, "82[0001 [] <a> 30]", 0x81},
      {5, "82[0001 [] <a> 40]", 0x81},
      {5, "82[0001 [0b 00] <a> 00]", 0x82},
      {5, "82[0001 [] <$share/g/a> 04]", 0x82},
      {4, "a2[0001 <a> <b>]", 0},
      {5, "a2[0001 [0b 01] <a>]", 0x81},
      {4, "c0[]", 0},
      {4, "c0[00]", 0x81},
      {4, "e0[00]", 0x81},
      {5, "e0[]", 0},
      {5, "e0[00 [21 0001]]", 0x82},
  };
  for (const auto& one : cases) {
    const Fault fault = FaultOf(one.version, one.packet);
    EXPECT_EQ(static_cast<int>(fault.reason), one.reason) << one.packet << ": " << fault.text;
    EXPECT_EQ(fault.text.empty(), one.reason == 0) << one.packet;
  }
}

TEST_F(MqttDecode, Connect) {
  Connect all;
  ASSERT_FALSE(Decode(Parse("10[<MQTT> 05 f6 003c [11 00000100 21 0007 27 00001000 19 01] <id>"
                            "[18 00000009] <will> <bye> <user> <\xff>]"),
                      all));
  EXPECT_TRUE(all.version == Version::k5 && all.clean_start && all.wants_response_information);
  EXPECT_TRUE(all.keep_alive_s == 60 && all.session_expiry_s == 256 && all.will_delay_s == 9);
  EXPECT_TRUE(all.receive_maximum == 7 && all.packet_bytes_max == 4096 && !all.is_bridge);
  EXPECT_TRUE(all.client_id == "id" && all.user == "user" && all.password == "\xff");
  ASSERT_TRUE(all.will);
  EXPECT_TRUE(all.will->qos == 2 && all.will->retain);
  EXPECT_TRUE(all.will->topic == "will" && all.will->payload == "bye");

  Connect bridge;
  ASSERT_FALSE(Decode(Parse("10[<MQTT> 84 00 0000 <id>]"), bridge));
  EXPECT_TRUE(bridge.version == Version::k311 && bridge.is_bridge && !bridge.will);
  EXPECT_EQ(bridge.session_expiry_s, kNever);

  Connect stranger;
  EXPECT_TRUE(Decode(Parse("10[<HTTP> 04]"), stranger));
  EXPECT_FALSE(stranger.version);
}

TEST_F(MqttDecode, LaterPackets) {
  const auto publish = Accepted<Publish>("35[<a/b> 0102 [23 0003] 'body']");
  EXPECT_TRUE(publish.qos == 2 && publish.retain && publish.packet_id == 258);
  EXPECT_TRUE(publish.topic == "a/b" && publish.topic_alias == 3 && publish.payload == "body");

  const auto ack = Accepted<Ack>("50[0007 97]");
  EXPECT_TRUE(ack.type == PacketType::kPubrec && ack.packet_id == 7);
  EXPECT_EQ(ack.reason, Reason::kQuotaExceeded);

  const auto subscribe = Accepted<Subscribe>("82[0009 [0b 8001] <a> 25 <b> 1a]");
  ASSERT_EQ(subscribe.entries.size(), 2U);
  EXPECT_TRUE(subscribe.packet_id == 9 && subscribe.entries[1].filter == "b");
  EXPECT_EQ(subscribe.entries[0].options, (FilterOptions{1, true, false, 128}));
  EXPECT_EQ(subscribe.entries[1].options, (FilterOptions{2, false, true, 128}));
  EXPECT_EQ(subscribe.entries[0].retained, Subscribe::Retained::kNever);
  EXPECT_EQ(subscribe.entries[1].retained, Subscribe::Retained::kIfNew);

  EXPECT_TRUE(Accepted<Disconnect>("e0[04]").wants_will);
  const auto disconnect = Accepted<Disconnect>("e0[00 [11 00000000]]");
  EXPECT_TRUE(!disconnect.wants_will && disconnect.session_expiry_s == 0U);
}

TEST(MqttEncode, EachVersionGetsTheCodesThatItKnows) {
  using enum Version;
  using enum Reason;
  constexpr std::array kReasons = {Reason{2}, kNotAuthorized};
  const std::pair<std::string, const char*> cases[] = {
      {EncodeConnack(k31, kSuccess, true), "20[00 00]"},
      {EncodeConnack(k311, kSuccess, true), "20[01 00]"},
      {EncodeConnack(k311, kUnsupportedVersion), "20[00 01]"},
      {EncodeConnack(k311, kInvalidClientId), "20[00 02]"},
      {EncodeConnack(k311, kQuotaExceeded), "20[00 03]"},
      {EncodeConnack(k311, kNotAuthorized), "20[00 05]"},
      {EncodeConnack(k311, kMalformedPacket), ""},
      {EncodeConnack(k5, kMalformedPacket), "20[00 81 []]"},
      {EncodeConnack(k5, kSuccess, true, "\x24\x01"), "20[01 00 [24 01]]"},
      {EncodeAck(k5, {PacketType::kPubrel, 258}), "62[0102]"},
      {EncodeAck(k5, {PacketType::kPuback, 1, kNotAuthorized}), "40[0001 87]"},
      {EncodeAck(k311, {PacketType::kPubcomp, 1, kPacketIdNotFound}), "70[0001]"},
      {EncodeSuback(k311, PacketType::kSuback, 1, kReasons), "90[0001 02 80]"},
      {EncodeSuback(k5, PacketType::kSuback, 1, kReasons), "90[0001 [] 02 87]"},
      {EncodeSuback(k311, PacketType::kUnsuback, 1, kReasons), "b0[0001]"},
      {EncodeSuback(k5, PacketType::kUnsuback, 1, std::span(kReasons).last(1)), "b0[0001 [] 87]"},
      {EncodeDisconnect(kSessionTakenOver), "e0[8e]"}};
  for (const auto& [packet, expected] : cases) EXPECT_EQ(packet, Bytes(expected)) << expected;
}

TEST(MqttEncode, Publish) {
  std::string head;
  const Outgoing message = {.subject = "a//b.c",
                            .reply = "in.1",
                            .headers = "NATS/1.0\r\nk: v\r\n\r\n",
                            .retain = true,
                            .dup = true,
                            .qos = 1,
                            .packet_id = 7,
                            .subscription_id = 128,
                            .expiry_s = 5};
  EXPECT_EQ(EncodePublishHead(Version::k311, message, 99, head), Bytes("3b[<a.b/c> 0007]"));
  EXPECT_EQ(EncodePublishHead(Version::k5, message, 99, head),
            Bytes("3b[<a.b/c> 0007 [0b 8001 02 00000005 26 <k> <v> 08 <in/1>]]"));
  EXPECT_EQ(EncodePublishHead(Version::k5, {.subject = "a.#"}, 99, head), "");

  const std::string payload(2'097'152, 'x');
  const std::pair<size_t, std::string_view> lengths[] = {
      {127, "7f"},        {128, "8001"},         {16'383, "ff7f"},
      {16'384, "808001"}, {2'097'151, "ffff7f"}, {2'097'152, "80808001"}};
  for (const auto& [length, varint] : lengths) {
    const Outgoing large = {.subject = "t", .payload = {payload.data(), length - 3}};
    const size_t total = 1 + varint.size() / 2 + length;
    EXPECT_EQ(EncodePublishHead(Version::k311, large, total, head),
              Bytes("30" + std::string(varint) + "<t>"));
    EXPECT_EQ(EncodePublishHead(Version::k311, large, total - 1, head), "");
  }
}

}  // namespace
}  // namespace martlet::mqtt
