// The packets of the server.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "mqtt/decode.h"
#include "mqtt/packet.h"

namespace martlet::mqtt {

/// Empty: this version has no return code for the reason, and the connection just closes.
std::string EncodeConnack(Version version, Reason reason, bool session_present = false,
                          std::string_view properties = {});
std::string EncodeAck(Version version, const Ack& ack);
/// `type` is kSuback or kUnsuback. A granted QoS is the reason code of that number.
std::string EncodeSuback(Version version, PacketType type, uint16_t packet_id,
                         std::span<const Reason> reasons);
/// Only version 5 has it.
std::string EncodeDisconnect(Reason reason);
inline constexpr std::string_view kPingresp = {"\xD0\x00", 2};

/// A message on its way to one client, in the terms of NATS.
struct Outgoing {
  std::string_view subject;
  std::string_view reply = {};    // becomes the response topic, unless the headers name one
  std::string_view headers = {};  // a whole block
  std::string_view payload = {};
  bool is_stored = false;  // it comes from a stream, which has added headers of its own
  bool retain = false;
  bool dup = false;
  uint8_t qos = 0;
  uint16_t packet_id = 0;
  uint32_t subscription_id = 0;
  uint32_t expiry_s = 0;  // what is left; 0: it does not expire
};

/// Makes `head` the PUBLISH without its payload, and returns a view of it. Empty: no topic stands
/// for the subject, or the packet would have more than `bytes_max` bytes.
std::string_view EncodePublishHead(Version version, const Outgoing& message, size_t bytes_max,
                                   std::string& head);

}  // namespace martlet::mqtt
