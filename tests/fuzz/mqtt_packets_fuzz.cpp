// What an MQTT client sends, from its bytes to the packet that a subscriber gets.
//
// Input: a byte of cuts, then packets. They are of version 5 until a CONNECT names another one. The
// payload of a PUBLISH is also tried as the headers of a NATS client, and its topic as a subject.
//
// Held to be true, whatever comes: cuts and runs change no packet; a topic is a literal subject and
// a filter a valid one; topic, payload and properties reach a subscriber unchanged, also by way of
// a stream, to which no header is a command; each PUBLISH of the server is well-formed.
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ascii.h"
#include "base/check.h"
#include "input.h"
#include "mqtt/encode.h"
#include "mqtt/headers.h"
#include "mqtt/packet_reader.h"
#include "mqtt/properties.h"
#include "mqtt/topic.h"
#include "subject/subject.h"

namespace martlet::fuzz {
namespace {

using mqtt::PacketType;
using mqtt::Version;
using Result = mqtt::PacketReader::Result;

constexpr size_t kPacketBytesMax = 4096;

// Returns the properties.
std::string CheckEncoded(Version version, const mqtt::Outgoing& message) {
  std::string head;
  std::string bytes(EncodePublishHead(version, message, SIZE_MAX, head));
  const std::string topic = mqtt::SubjectToTopic(message.subject);
  CHECK(bytes.empty() == topic.empty());
  if (bytes.empty()) return {};
  bytes += message.payload;
  CHECK(EncodePublishHead(version, message, bytes.size() - 1, head).empty());
  mqtt::PacketReader reader;
  mqtt::Packet packet;
  mqtt::Publish again;
  reader.Push(bytes);
  CHECK(reader.Next(bytes.size(), packet) == Result::kPacket && reader.Peek() == -1);
  CHECK(packet.type() == PacketType::kPublish && !Decode(packet, version, again));
  CHECK(again.topic == topic && mqtt::TopicToSubject(topic, head));
  CHECK(again.payload == message.payload && again.packet_id == message.packet_id);
  CHECK(again.qos == message.qos && again.retain == message.retain);
  return std::string(again.properties);
}

void CheckStorable(std::string_view block) {
  CHECK(block.starts_with(mqtt::kHeadersBegin) && block.find("\r\n\r\n") == block.size() - 4);
  mqtt::ForEachHeader(block, [](std::string_view name, std::string_view value) {
    CHECK(!base::EqualNoCase(name.substr(0, 5), "nats-"));
    CHECK(name.find('\r') == name.npos && value.find('\r') == value.npos);
  });
}

void CheckAsNatsMessage(Version version, const mqtt::Publish& publish) {
  const std::string_view headers = publish.payload;
  CheckEncoded(version, {.subject = publish.topic, .reply = publish.topic, .headers = headers});
  CheckStorable(mqtt::StoredHeaders(headers));
  CHECK(mqtt::ReadMarks(headers).qos <= 2);
  const mqtt::Marks response = mqtt::ReadMarks(mqtt::ResponseHeaders(headers, std::nullopt));
  CHECK(response.qos == 0 && !response.retain && response.SecondsLeft(1) == 0U);
  std::string live;
  mqtt::ReleasedHeaders(headers, live);
  CHECK(mqtt::ReadMarks(live).qos == 2);
}

void CheckPublish(Version version, const mqtt::Publish& publish) {
  CheckAsNatsMessage(version, publish);
  std::string subject;
  if (!mqtt::TopicToSubject(publish.topic, subject)) return;
  CHECK(subject::IsValidLiteral(subject) && subject.find_first_of(" \t\r\n") == subject.npos);
  CHECK(mqtt::SubjectToTopic(subject) == publish.topic);

  std::string forwarded;
  uint32_t expiry_s = 0;
  mqtt::ForEachProperty(publish.properties, [&](const mqtt::Property& property) {
    using enum mqtt::PropertyId;
    if (property.id == kMessageExpiry) {
      expiry_s = property.number;
    } else if (property.id != kTopicAlias && property.id != kWillDelay) {
      AppendProperty(property, forwarded);
    }
  });
  std::string live;
  mqtt::MakeHeaders({.qos = 2, .retain = publish.retain}, publish.properties, 1, live);
  const std::string stored = mqtt::StoredHeaders(live);
  const std::string held = mqtt::HeldHeaders(live, subject, publish.retain);
  CheckStorable(stored);
  CheckStorable(held);
  std::string released;
  CHECK(mqtt::ReleasedHeaders(held, released) == subject && released == live);
  CHECK(mqtt::ReadMarks(stored).SecondsLeft(1) == expiry_s);
  for (const bool is_stored : {false, true}) {
    CHECK(CheckEncoded(version, {.subject = subject,
                                 .headers = is_stored ? stored : live,
                                 .payload = publish.payload,
                                 .is_stored = is_stored,
                                 .retain = publish.retain,
                                 .qos = publish.packet_id == 0 ? uint8_t{0} : publish.qos,
                                 .packet_id = publish.packet_id}) == forwarded);
  }
}

void CheckFilter(const mqtt::Subscribe::Entry& entry) {
  std::string key;
  CHECK(entry.options.qos <= 2 && entry.options.subscription_id <= mqtt::kVarintMax);
  if (!mqtt::FilterToSubject(entry.filter, key)) return;
  CHECK(key.find_first_of(" \t\r\n") == key.npos);
  CHECK(subject::IsValidLiteral(key) == (entry.filter.find_first_of("+#") == key.npos));
  const mqtt::FilterParts parts = mqtt::SplitFilter(key);
  for (const std::string_view filter : {std::string_view(key), parts.subject, parts.parent})
    CHECK(filter.empty() || subject::IsValidFilter(filter));
  CHECK(parts.group.empty() || subject::IsValidLiteral(parts.group));
}

void CheckPacket(const mqtt::Packet& packet, Version& version) {
  const PacketType type = packet.type();
  if (mqtt::Connect connect; type == PacketType::kConnect && !Decode(packet, connect)) {
    version = connect.version.value();
    CHECK(mqtt::IsText(connect.client_id) && mqtt::IsText(connect.user));
    CHECK(connect.receive_maximum > 0 && connect.packet_bytes_max > 0);
    if (connect.will) CheckPublish(version, *connect.will);
  }
  if (CheckFixedHeader(packet, version)) return;
  if (type == PacketType::kPublish) {
    mqtt::Publish publish;
    if (Decode(packet, version, publish)) return;
    CHECK(publish.qos <= 2 && (publish.qos == 0) == (publish.packet_id == 0));
    CheckPublish(version, publish);
  } else if (type <= PacketType::kPubcomp) {
    mqtt::Ack ack;
    if (Decode(packet, version, ack)) return;
    const std::string bytes = EncodeAck(version, ack);
    CHECK(ack.packet_id != 0 && packet.body.starts_with(bytes.substr(2)));
  } else if (type <= PacketType::kUnsubscribe) {
    mqtt::Subscribe subscribe;
    if (Decode(packet, version, subscribe)) return;
    CHECK(subscribe.packet_id != 0 && !subscribe.entries.empty());
    for (const mqtt::Subscribe::Entry& entry : subscribe.entries) CheckFilter(entry);
  } else if (mqtt::Disconnect disconnect; !Decode(packet, version, disconnect)) {
    CHECK(version == Version::k5 || packet.body.empty());
  }
}

class Run {
 public:
  void Feed(std::string_view bytes) {
    if (result_ != Result::kNeedMore) return;
    // A copy of its own size, so that reading past its end is seen.
    const std::vector<char> copy(bytes.begin(), bytes.end());
    reader_.Push({copy.data(), copy.size()});
    for (mqtt::Packet packet;
         (result_ = reader_.Next(kPacketBytesMax, packet)) == Result::kPacket;) {
      const size_t header = packet.bytes.size() - packet.body.size();
      const bool is_ahead = reader_.IsRunAhead(packet, header);
      std::string_view run = reader_.TakeRun(packet, header, 3);
      CHECK(is_ahead == !run.empty());
      Take(packet);
      for (const size_t size = packet.bytes.size(); !run.empty(); run.remove_prefix(size))
        Take({run.substr(0, size), run.substr(header, size - header)});
    }
    reader_.Save();
    CHECK(reader_.unfinished().size() < kPacketBytesMax);
  }
  std::string transcript() const { return packets_ + std::to_string(static_cast<int>(result_)); }

 private:
  void Take(const mqtt::Packet& packet) {
    packets_.append(packet.bytes).append("|").append(std::to_string(packet.body.size()));
    CheckPacket(packet, version_);
  }

  mqtt::PacketReader reader_;
  Result result_ = Result::kNeedMore;
  Version version_ = Version::k5;
  std::string packets_;
};

}  // namespace
}  // namespace martlet::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  martlet::fuzz::CheckThatCutsChangeNothing<martlet::fuzz::Run>(data, size);
  return 0;
}
