#include "mqtt/decode.h"

#include <array>

#include "mqtt/fields.h"
#include "mqtt/properties.h"

namespace martlet::mqtt {
namespace {

constexpr Fault Malformed(std::string_view text) { return {Reason::kMalformedPacket, text}; }
constexpr Fault kBadFields = Malformed("a field is missing, invalid or in excess");
constexpr Fault kNoPacketId = {Reason::kProtocolError, "packet identifier cannot be 0"};

Fault CheckEnd(const FieldReader& fields) {
  return fields.ok() && !fields.more() ? Fault() : kBadFields;
}

// As with nats-server, a filter with one of these control characters fails alone. Version 5 is told
// why it is closed.
bool IsWellFormedFilter(std::string_view filter, Version version) {
  if (filter.empty()) return false;
  while (version != Version::k5) {
    const size_t at = filter.find_first_of("\t\n\f\r");
    if (at == filter.npos || !IsText(filter.substr(0, at))) break;
    filter.remove_prefix(at + 1);
  }
  return IsText(filter);
}

Fault DecodeProtocol(FieldReader& fields, Connect& out) {
  constexpr unsigned kBridgeBit = 0x80;
  const std::string_view name = fields.Binary();
  const uint8_t level = fields.Byte();
  if (!fields.ok() || (name != "MQTT" && name != "MQIsdp"))
    return Malformed("unknown protocol name");
  const auto version = static_cast<Version>(level & ~kBridgeBit);
  const bool is_known =
      name == "MQTT" ? version == Version::k311 || version == Version::k5 : version == Version::k31;
  out.version = is_known ? version : Version::k311;
  out.is_bridge = (level & kBridgeBit) != 0;
  return is_known ? Fault() : Fault{Reason::kUnsupportedVersion, "unacceptable protocol version"};
}

Fault DecodeConnectProperties(FieldReader& fields, Connect& out) {
  std::string_view block;
  if (const Fault fault = TakeProperties(fields, PropertyPlace::kConnect, block)) return fault;
  bool has_method = false;
  bool has_data = false;
  ForEachProperty(block, [&](const Property& property) {
    has_method |= property.id == PropertyId::kAuthenticationMethod;
    has_data |= property.id == PropertyId::kAuthenticationData;
    if (property.id == PropertyId::kSessionExpiry) out.session_expiry_s = property.number;
    if (property.id == PropertyId::kMaximumPacketSize) out.packet_bytes_max = property.number;
    if (property.id == PropertyId::kReceiveMaximum)
      out.receive_maximum = static_cast<uint16_t>(property.number);
    if (property.id == PropertyId::kRequestResponseInformation)
      out.wants_response_information = property.number != 0;
  });
  if (has_method)
    return {Reason::kBadAuthenticationMethod, "enhanced authentication is not supported"};
  return has_data ? Fault{Reason::kProtocolError, "authentication data without a method"} : Fault();
}

Fault DecodeWill(FieldReader& fields, Connect& out) {
  Publish& will = *out.will;
  if (out.version == Version::k5) {
    if (const Fault fault = TakeProperties(fields, PropertyPlace::kWill, will.properties))
      return fault;
    ForEachProperty(will.properties, [&](const Property& property) {
      if (property.id == PropertyId::kWillDelay) out.will_delay_s = property.number;
    });
  }
  will.topic = fields.Text();
  will.payload = fields.Binary();
  return {};
}

bool IsKnownAckReason(PacketType type, uint8_t code) {
  if (type == PacketType::kPubrel || type == PacketType::kPubcomp) return code == 0 || code == 0x92;
  constexpr std::string_view kCodes = "\x10\x80\x83\x87\x90\x91\x97\x99";
  return code == 0 || kCodes.find(static_cast<char>(code)) != std::string_view::npos;
}

Fault DecodeOptions(uint8_t bits, Version version, Subscribe::Entry& entry) {
  const unsigned retained = bits >> 4U & 3U;
  if ((bits & (version == Version::k5 ? 0xC0U : 0xFCU)) != 0 || (bits & 3U) == 3 || retained == 3)
    return Malformed("invalid subscription options");
  entry.options.qos = bits & 3U;
  entry.options.no_local = (bits & 4U) != 0;
  entry.options.retain_as_published = (bits & 8U) != 0;
  entry.retained = static_cast<Subscribe::Retained>(retained);
  if (entry.options.no_local && entry.filter.starts_with("$share/"))
    return {Reason::kProtocolError, "a shared subscription cannot have the option no local"};
  return {};
}

}  // namespace

std::string_view Name(PacketType type) {
  constexpr std::array<std::string_view, 16> kNames = {
      "RESERVED", "CONNECT",  "CONNACK",    "PUBLISH", "PUBACK",      "PUBREC",
      "PUBREL",   "PUBCOMP",  "SUBSCRIBE",  "SUBACK",  "UNSUBSCRIBE", "UNSUBACK",
      "PINGREQ",  "PINGRESP", "DISCONNECT", "AUTH"};
  return kNames[static_cast<size_t>(type)];
}

Fault CheckFixedHeader(const Packet& packet, Version version) {
  unsigned flags = packet.flags();
  switch (packet.type()) {
    case PacketType::kPublish:
      return {};
    case PacketType::kPubrel:
    case PacketType::kSubscribe:
    case PacketType::kUnsubscribe:
      if (version == Version::k31) flags &= 7U;  // which marks these, too, when it repeats them
      return flags == 2 ? Fault() : Malformed("invalid flags");
    case PacketType::kPingreq:
      if (!packet.body.empty()) return kBadFields;
      [[fallthrough]];
    case PacketType::kPuback:
    case PacketType::kPubrec:
    case PacketType::kPubcomp:
    case PacketType::kDisconnect:
      return flags == 0 ? Fault() : Malformed("invalid flags");
    case PacketType::kConnect:
      return {Reason::kProtocolError, "received a second CONNECT packet"};
    default:
      return {Reason::kProtocolError, "a client must not send this type of packet"};
  }
}

Fault Decode(const Packet& packet, Connect& out) {
  FieldReader fields(packet.body);
  if (const Fault fault = DecodeProtocol(fields, out)) return fault;
  const bool has_unused_bits = out.version == Version::k31;  // later versions reserve them
  if (packet.flags() != 0 && !has_unused_bits) {
    out.version.reset();
    return Malformed("invalid flags");
  }
  const bool is_v5 = out.version == Version::k5;
  const unsigned flags = fields.Byte();
  const bool has_user = (flags & 0x80U) != 0;
  const bool has_password = (flags & 0x40U) != 0;
  const bool has_will = (flags & 0x04U) != 0;
  const auto will_qos = static_cast<uint8_t>(flags >> 3U & 3U);
  if (((flags & 1U) != 0 && !has_unused_bits) || will_qos == 3 ||
      (!has_will && (flags & 0x38U) != 0) || (has_password && !has_user && !is_v5)) {
    return Malformed("invalid connect flags");
  }
  out.clean_start = (flags & 2U) != 0;
  out.keep_alive_s = fields.Short();
  if (!is_v5) {
    out.session_expiry_s = out.clean_start ? 0 : kNever;
  } else if (const Fault fault = DecodeConnectProperties(fields, out)) {
    return fault;
  }
  out.client_id = fields.Binary();
  if (has_will) {
    out.will.emplace().qos = will_qos;
    out.will->retain = (flags & 0x20U) != 0;
    if (const Fault fault = DecodeWill(fields, out)) return fault;
  }
  if (has_user) out.user = fields.Text();
  if (has_password) out.password = fields.Binary();
  if (const Fault fault = CheckEnd(fields)) return fault;
  if (!IsText(out.client_id))
    return {is_v5 ? Reason::kInvalidClientId : Reason::kMalformedPacket, "invalid client ID"};
  if (out.client_id.empty() && !is_v5 && (!out.clean_start || out.version == Version::k31))
    return {Reason::kInvalidClientId, "an empty client ID needs a clean session of MQTT 3.1.1"};
  return {};
}

Fault Decode(const Packet& packet, Version version, Publish& out) {
  FieldReader fields(packet.body);
  out.qos = QosOfFlags(packet.flags());
  out.retain = (packet.flags() & 1U) != 0;
  out.is_duplicate = (packet.flags() & 8U) != 0;
  if (out.qos == 3 || (out.qos == 0 && out.is_duplicate)) return Malformed("invalid flags");
  out.topic = fields.Binary();
  if (out.qos > 0) out.packet_id = fields.Short();
  if (!fields.ok()) return kBadFields;
  if (out.qos > 0 && out.packet_id == 0) return kNoPacketId;
  if (version == Version::k5) {
    if (const Fault fault = TakeProperties(fields, PropertyPlace::kPublish, out.properties))
      return fault;
    bool has_alias = false;
    ForEachProperty(out.properties, [&](const Property& property) {
      if (property.id != PropertyId::kTopicAlias) return;
      has_alias = true;
      out.topic_alias = static_cast<uint16_t>(property.number);
    });
    if (has_alias && out.topic_alias == 0) return {Reason::kInvalidTopicAlias, "topic alias 0"};
  }
  if (out.topic.empty() && out.topic_alias == 0) return Malformed("topic cannot be empty");
  out.payload = fields.rest();
  return {};
}

Fault Decode(const Packet& packet, Version version, Ack& out) {
  FieldReader fields(packet.body);
  out.type = packet.type();
  out.packet_id = fields.Short();
  uint8_t code = 0;
  if (version == Version::k5 && fields.more()) {
    code = fields.Byte();
    std::string_view block;
    if (fields.more()) {
      if (const Fault fault = TakeProperties(fields, PropertyPlace::kAck, block)) return fault;
    }
  }
  if (const Fault fault = CheckEnd(fields)) return fault;
  if (out.packet_id == 0) return kNoPacketId;
  if (!IsKnownAckReason(out.type, code)) return {Reason::kProtocolError, "unknown reason code"};
  out.reason = static_cast<Reason>(code);
  return {};
}

Fault Decode(const Packet& packet, Version version, Subscribe& out) {
  FieldReader fields(packet.body);
  const bool subscribes = packet.type() == PacketType::kSubscribe;
  out.packet_id = fields.Short();
  uint32_t subscription_id = 0;
  if (version == Version::k5) {
    std::string_view block;
    const PropertyPlace place =
        subscribes ? PropertyPlace::kSubscribe : PropertyPlace::kUnsubscribe;
    if (const Fault fault = TakeProperties(fields, place, block)) return fault;
    ForEachProperty(block, [&](const Property& property) {
      if (property.id == PropertyId::kSubscriptionId) subscription_id = property.number;
    });
  }
  while (fields.more()) {
    Subscribe::Entry entry = {.filter = fields.Binary()};
    entry.options.subscription_id = subscription_id;
    if (!IsWellFormedFilter(entry.filter, version)) return kBadFields;
    if (subscribes) {
      if (const Fault fault = DecodeOptions(fields.Byte(), version, entry)) return fault;
    }
    out.entries.push_back(entry);
  }
  if (!fields.ok() || out.entries.empty()) return kBadFields;
  return out.packet_id == 0 ? Malformed(kNoPacketId.text) : Fault();
}

Fault Decode(const Packet& packet, Version version, Disconnect& out) {
  FieldReader fields(packet.body);
  if (version == Version::k5 && fields.more()) {
    // Only a normal disconnection discards the will.
    out.wants_will = fields.Byte() != 0;
    std::string_view block;
    if (fields.more()) {
      if (const Fault fault = TakeProperties(fields, PropertyPlace::kDisconnect, block))
        return fault;
    }
    ForEachProperty(block, [&](const Property& property) {
      if (property.id == PropertyId::kSessionExpiry) out.session_expiry_s = property.number;
    });
  }
  return CheckEnd(fields);
}

}  // namespace martlet::mqtt
