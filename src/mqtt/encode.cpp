#include "mqtt/encode.h"

#include <algorithm>

#include "base/varint.h"
#include "mqtt/fields.h"
#include "mqtt/headers.h"
#include "mqtt/properties.h"
#include "mqtt/topic.h"

namespace martlet::mqtt {
namespace {

char FirstByte(PacketType type, unsigned flags = 0) {
  return static_cast<char>(static_cast<unsigned>(type) << 4U | flags);
}

std::string Frame(char first, std::string_view body) {
  std::string packet(1, first);
  base::AppendUvarint(body.size(), packet);
  return packet.append(body);
}

// Of the CONNACK before version 5; -1: there is none.
int ReturnCodeOf(Reason reason) {
  switch (reason) {
    case Reason::kSuccess:
      return 0;
    case Reason::kUnsupportedVersion:
      return 1;
    case Reason::kInvalidClientId:
      return 2;
    case Reason::kServerUnavailable:
    case Reason::kQuotaExceeded:
      return 3;
    case Reason::kNotAuthorized:
      return 5;
    case Reason::kQosNotSupported:
      return 0x10;  // as the reference
    default:
      return -1;
  }
}

// With their length in front.
void AppendPublishProperties(const Outgoing& message, std::string& out) {
  const size_t start = out.size();
  if (message.subscription_id != 0)
    AppendProperty({PropertyId::kSubscriptionId, message.subscription_id}, out);
  if (message.expiry_s != 0) AppendProperty({PropertyId::kMessageExpiry, message.expiry_s}, out);
  if (!message.headers.empty() || !message.reply.empty())
    AppendHeadersAsProperties(message.headers, message.reply, message.is_stored, out);
  char length[8];
  const char* const end = PutVarint(out.size() - start, length);
  out.insert(start, length, static_cast<size_t>(end - length));
}

}  // namespace

std::string EncodeConnack(Version version, Reason reason, bool session_present,
                          std::string_view properties) {
  std::string body(1, session_present && version != Version::k31 ? '\1' : '\0');
  if (version == Version::k5) {
    body += static_cast<char>(reason);
    base::AppendUvarint(properties.size(), body);
    body += properties;
  } else {
    if (ReturnCodeOf(reason) < 0) return {};
    body += static_cast<char>(ReturnCodeOf(reason));
  }
  return Frame(FirstByte(PacketType::kConnack), body);
}

std::string EncodeAck(Version version, const Ack& ack) {
  const bool has_reason = version == Version::k5 && ack.reason != Reason::kSuccess;
  std::string packet = {FirstByte(ack.type, ack.type == PacketType::kPubrel ? 2 : 0),
                        has_reason ? '\3' : '\2'};
  AppendShort(ack.packet_id, packet);
  if (has_reason) packet += static_cast<char>(ack.reason);
  return packet;
}

std::string EncodeSuback(Version version, PacketType type, uint16_t packet_id,
                         std::span<const Reason> reasons) {
  std::string body;
  AppendShort(packet_id, body);
  if (version == Version::k5) body += '\0';
  if (version == Version::k5 || type == PacketType::kSuback) {
    for (const Reason reason : reasons) {
      body += static_cast<char>(version == Version::k5 ? reason
                                                       : std::min(reason, Reason::kUnspecified));
    }
  }
  return Frame(FirstByte(type), body);
}

std::string EncodeDisconnect(Reason reason) {
  return {FirstByte(PacketType::kDisconnect), '\1', static_cast<char>(reason)};
}

// The fixed header is written last, into room that is left in front for its longest form.
std::string_view EncodePublishHead(Version version, const Outgoing& message, size_t bytes_max,
                                   std::string& head) {
  constexpr size_t kFixedBytesMax = 5;
  constexpr size_t kTopicAt = kFixedBytesMax + 2;
  head.resize(kTopicAt + message.subject.size());
  const size_t topic_bytes = PutTopic(message.subject, head.data() + kTopicAt);
  if (topic_bytes == 0) return {};
  head.resize(kTopicAt + topic_bytes);
  PutShort(topic_bytes, head.data() + kFixedBytesMax);
  if (message.qos > 0) AppendShort(message.packet_id, head);
  if (version == Version::k5) AppendPublishProperties(message, head);

  const size_t length = head.size() - kFixedBytesMax + message.payload.size();
  const size_t fixed_bytes = 1 + VarintBytes(length);
  if (length > kVarintMax || fixed_bytes + length > bytes_max) return {};
  char* const begin = head.data() + kFixedBytesMax - fixed_bytes;
  *begin = FirstByte(PacketType::kPublish, PublishFlags(message.qos, message.retain, message.dup));
  PutVarint(length, begin + 1);
  return {begin, head.data() + head.size()};
}

}  // namespace martlet::mqtt
