#include "mqtt/stream_api.h"

#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "mqtt/consumer_position.h"
#include "mqtt/packet_ids.h"

namespace martlet::mqtt {
namespace {

TEST(MqttStreamApi, TellsADiskErrorFromALimit) {
  const std::string front = R"({"error":{"code":503,"err_code":10077,"description":")";
  EXPECT_TRUE(ReadApiReply({}, front + R"(No space left on device"}})").is_disk_error());
  EXPECT_FALSE(ReadApiReply({}, front + R"(maximum bytes exceeded"}})").is_disk_error());
}

TEST(MqttStreamApi, TellsSuccessFromLastingAndTemporaryErrors) {
  const struct {
    const char* headers;
    const char* body;
    int error;
    bool is_temporary;
  } cases[] = {{"", "", 0, false},
               {"NATS/1.0 404 Message Not Found\r\n\r\n", "", 0, false},
               {"NATS/1.0 204 EOB\r\n\r\n", "", 0, false},
               {"NATS/1.0\r\nNats-Sequence: 1\r\n\r\n", R"({"error":{}})", 0, false},
               {"NATS/1.0 503\r\n\r\n", "", -1, true},
               {"NATS/1.0 408 Bad Request\r\n\r\n", "", -2, false},
               {"", "+OK", -2, false},
               {"", "[]", -2, false},
               {"", R"({"seq":1)", -2, false},
               {"", R"({"error":{"err_code":0}})", -2, false},
               {"", R"({"error":{"code":400,"err_code":10071}})", 10071, false},
               {"", R"({"error":{"code":503,"err_code":10008}})", 10008, true},
               {"", R"({"error":{"code":429,"err_code":10167}})", 10167, true}};
  for (const auto& one : cases) {
    const ApiReply reply = ReadApiReply(one.headers, one.body);
    EXPECT_EQ(static_cast<int>(reply.error), one.error) << one.headers << one.body;
    EXPECT_EQ(reply.is_temporary, one.is_temporary) << one.headers << one.body;
  }
  const ApiReply ack = ReadApiReply({}, R"({"stream":"S","domain":"hub","seq":7})");
  EXPECT_TRUE(ack.ok() && ack.sequence == 7 && ack.domain == "hub");
}

TEST(MqttStreamApi, ReadsMessages) {
  const auto stored = ReadStoredMessage(R"({"message":{"seq":2,"hdrs":"aA==","data":"aGk="}})");
  EXPECT_TRUE(stored && stored->sequence == 2 && stored->headers == "h" && stored->body == "hi");
  for (const char* body :
       {"{}", R"({"message":{"seq":-1}})", R"({"message":{"seq":1,"data":"!"}})"})
    EXPECT_FALSE(ReadStoredMessage(body)) << body;

  // The stream's own headers come last.
  const DirectReply direct = ReadDirectReply(
      "NATS/1.0\r\nNats-Subject: forged\r\nNats-Subject: a\r\nNats-Sequence: 3\r\n"
      "Nats-Num-Pending: 0\r\n\r\n");
  EXPECT_TRUE(direct.subject == "a" && direct.sequence == 3 && direct.pending == 0U);
  const DirectReply end = ReadDirectReply("NATS/1.0 204 EOB\r\nNats-Subject: a\r\n\r\n");
  EXPECT_TRUE(end.subject.empty() && !end.pending);
}

TEST(MqttStreamApi, ReadsBothFormsOfAckSubject) {
  for (const std::string prefix : {"$JS.ACK.S.C.", "$JS.ACK.hub.account.S.C."}) {
    const std::string reply = prefix + "2.30.4.1700000000.5";
    const DeliveryInfo at = ReadDeliveryInfo(reply).value();
    EXPECT_TRUE(at.prefix == prefix && at.consumer == "C");
    EXPECT_TRUE(at.count == 2 && at.sequence == 30 && at.delivery == 4 && at.pending == 5);
  }
  for (const char* reply : {"", "$JS.ACK.", "$JS.ACK.S.C.1.1.1.1", "$JS.ACK.S.C.1.1.1.1.1.1",
                            "$JS.ACK.S.C.0.1.1.1.0", "$JS.ACK.S.C.1.1x.1.1.0"})
    EXPECT_FALSE(ReadDeliveryInfo(reply)) << reply;
}

TEST(MqttStreamApi, ReadsAConsumer) {
  const ConsumerInfo info = ReadConsumerInfo(
      R"({"config":{"metadata":{"_nats.level":"4"}},"delivered":{"consumer_seq":1,"stream_seq":2},)"
      R"("ack_floor":{"consumer_seq":9,"stream_seq":3},"num_ack_pending":4,"num_pending":5})");
  EXPECT_TRUE(info.delivered == 1 && info.delivered_sequence == 2 && info.ack_floor_sequence == 3);
  EXPECT_TRUE(info.unacknowledged == 4 && info.undelivered == 5 && info.can_reset);
  EXPECT_FALSE(ReadConsumerInfo(R"({"config":{"metadata":{"_nats.level":"3"}}})").can_reset);
}

TEST(MqttStreamApi, CompletesOnlyTheStreamsThatLackASetting) {
  const StreamInfo info = ReadStreamInfo(
      R"({"config":{"subjects":["a"],"storage":"file","num_replicas":3,"allow_direct":false,)"
      R"("sealed":false,"consumer_limits":{},"mirror":null,"allow_msg_ttl":false}})");
  EXPECT_TRUE(info.subject == "a" && info.replicas == 3 && !info.allows_ttl);
  EXPECT_EQ(CompletedStreamConfig(kRetainedStream, info.config),
            R"({"subjects":["a"],"storage":"file","num_replicas":3,"sealed":false,)"
            R"("consumer_limits":{},"allow_direct":true,"allow_msg_ttl":true})");
  EXPECT_EQ(CompletedStreamConfig(kHeldStream, info.config), "");
  for (const std::string_view stream : kStreams)
    EXPECT_EQ(CompletedStreamConfig(stream, StreamConfig(stream, "", 1)), "") << stream;
  EXPECT_EQ(ReadStreamInfo(R"({"config":)" + StreamConfig(kSessionStream, "hub.", 1) + "}").subject,
            "$MQTT.sess.hub.>");
}

TEST(MqttStreamApi, AClientIdThatIsNoTokenIsHashed) {
  EXPECT_EQ(HeldSubjectPrefix("dev/1", "h"), "$MQTT.qos2.in.dev/1.");
  for (const std::string& id :
       std::vector<std::string>{"a.b", "a b", "*", ">", std::string(257, 'a')})
    EXPECT_EQ(HeldSubjectPrefix(id, "h"), "$MQTT.qos2.in.h.id.");
}

// N: new, S: seen, T: timeout, G: gap. In lower case if the client may have had it.
std::string Verdicts(ConsumerPosition& position, const std::vector<std::array<uint64_t, 3>>& all) {
  std::string verdicts;
  for (const auto& [delivery, sequence, count] : all) {
    const DeliveryInfo at = {{}, {}, count, sequence, delivery};
    const ConsumerPosition::Verdict verdict = position.Judge(at);
    verdicts += (position.IsDuplicate(at) ? "nstg" : "NSTG")[static_cast<size_t>(verdict)];
    if (verdict != ConsumerPosition::Verdict::kGap) position.Take(at);
  }
  return verdicts;
}

TEST(MqttConsumerPosition, AfterAGapEachMessageIsStillNewOnceAndInOrder) {
  ConsumerPosition position;
  EXPECT_FALSE(position.Start({.delivered = 4, .delivered_sequence = 9, .can_reset = true}));
  EXPECT_EQ(Verdicts(position, {{5, 10, 1}, {6, 10, 2}, {8, 14, 1}}), "NtG");
  position.AwaitReset();
  EXPECT_EQ(Verdicts(position, {{7, 12, 1}, {1, 10, 1}, {2, 12, 1}, {3, 14, 1}}), "GSNN");
}

TEST(MqttConsumerPosition, UnacknowledgedMessagesAreRepeatedAsDuplicates) {
  ConsumerInfo info = {.delivered = 4,
                       .delivered_sequence = 9,
                       .ack_floor_sequence = 7,
                       .unacknowledged = 2,
                       .can_reset = true};
  ConsumerPosition position;
  EXPECT_TRUE(position.Start(info));
  EXPECT_EQ(Verdicts(position, {{5, 10, 1}, {1, 8, 1}, {2, 9, 1}, {3, 10, 1}}), "GnnN");

  info.can_reset = false;
  position = {};
  EXPECT_FALSE(position.Start(info));
  EXPECT_EQ(Verdicts(position, {{6, 10, 1}, {7, 8, 2}}), "Nt");
}

// Devices hold these ids across releases of the server. If base::HashBytes() has to change,
// RangeOf() needs a copy of the old one.
TEST(MqttPacketIds, NeverChange) {
  const std::pair<const char*, unsigned> ranges[] = {{"c", 60},
                                                     {"name", 54},
                                                     {"rcEUdCrp_1", 59},
                                                     {"rcEUdCrp_AYE5YhPIc9iJ2phCxfleza", 31},
                                                     {"rcEUdCrp_AYE5YhPIc9iJ2phCxfletG", 35}};
  for (const auto& [consumer, range] : ranges) EXPECT_EQ(RangeOf(consumer), range) << consumer;
  static_assert(PacketIdOf(1, 0, 1) == 2 && PacketIdOf(1, 0, 32749) == 1);
  static_assert(PacketIdOf(1, 62, 1190) == 32749 && PacketIdOf(1, 62, 1191) == 1);
  static_assert(PacketIdOf(2, 0, 509) == 32750 && PacketIdOf(2, 0, 508) == 33258);
  static_assert(PacketIdOf(2, 1, 0) == 33259 && PacketIdOf(2, 62, 508) == 64816);
}

}  // namespace
}  // namespace martlet::mqtt
