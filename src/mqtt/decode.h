// What the packets of a client say. All texts are views of the packet.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "mqtt/packet.h"

namespace martlet::mqtt {

struct Publish {
  uint8_t qos = 0;
  bool retain = false;
  bool is_duplicate = false;
  uint16_t packet_id = 0;
  uint16_t topic_alias = 0;  // 0: none
  std::string_view topic;    // not checked yet: see TopicToSubject()
  std::string_view properties;
  std::string_view payload;
};

struct Connect {
  /// None: the packet does not say which protocol this is, so nothing can be answered.
  std::optional<Version> version;
  bool is_bridge = false;  // another broker, which wants neither echoes nor cleared retain flags
  bool clean_start = false;
  bool wants_response_information = false;
  uint16_t keep_alive_s = 0;
  uint16_t receive_maximum = UINT16_MAX;
  uint32_t packet_bytes_max = UINT32_MAX;
  uint32_t session_expiry_s = 0;  // kNever for a persistent session of versions before 5
  uint32_t will_delay_s = 0;
  std::string_view client_id;
  std::string_view user;
  std::string_view password;
  std::optional<Publish> will;
};

/// A PUBACK, PUBREC, PUBREL or PUBCOMP.
struct Ack {
  PacketType type = PacketType::kReserved;
  uint16_t packet_id = 0;
  Reason reason = Reason::kSuccess;
};

/// A SUBSCRIBE, or an UNSUBSCRIBE, which has no options.
struct Subscribe {
  enum class Retained : uint8_t { kAlways, kIfNew, kNever };
  struct Entry {
    std::string_view filter;  // not checked yet: see FilterToSubject()
    FilterOptions options = {};
    Retained retained = Retained::kAlways;
  };

  uint16_t packet_id = 0;
  std::vector<Entry> entries;
};

struct Disconnect {
  bool wants_will = false;
  std::optional<uint32_t> session_expiry_s;
};

/// Whether a client may send the type after its CONNECT, and with these flags.
Fault CheckFixedHeader(const Packet& packet, Version version);

Fault Decode(const Packet& packet, Connect& out);
Fault Decode(const Packet& packet, Version version, Publish& out);
Fault Decode(const Packet& packet, Version version, Ack& out);
Fault Decode(const Packet& packet, Version version, Subscribe& out);
Fault Decode(const Packet& packet, Version version, Disconnect& out);

}  // namespace martlet::mqtt
