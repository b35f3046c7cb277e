// The terms of MQTT's wire format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace martlet::mqtt {

/// The protocol level of a CONNECT.
enum class Version : uint8_t { k31 = 3, k311 = 4, k5 = 5 };

enum class PacketType : uint8_t {
  kReserved,
  kConnect,
  kConnack,
  kPublish,
  kPuback,
  kPubrec,
  kPubrel,
  kPubcomp,
  kSubscribe,
  kSuback,
  kUnsubscribe,
  kUnsuback,
  kPingreq,
  kPingresp,
  kDisconnect,
  kAuth,
};

/// "PUBLISH"
std::string_view Name(PacketType type);

/// The reason codes of version 5. The encoder translates them for earlier versions.
enum class Reason : uint8_t {
  kSuccess = 0x00,
  kDisconnectWithWill = 0x04,
  kNoSubscriptionExisted = 0x11,
  kUnspecified = 0x80,
  kMalformedPacket = 0x81,
  kProtocolError = 0x82,
  kUnsupportedVersion = 0x84,
  kInvalidClientId = 0x85,
  kNotAuthorized = 0x87,
  kServerUnavailable = 0x88,
  kServerShuttingDown = 0x8B,
  kBadAuthenticationMethod = 0x8C,
  kKeepAliveTimeout = 0x8D,
  kSessionTakenOver = 0x8E,
  kInvalidFilter = 0x8F,
  kInvalidTopic = 0x90,
  kPacketIdNotFound = 0x92,
  kReceiveMaximumExceeded = 0x93,
  kInvalidTopicAlias = 0x94,
  kPacketTooLarge = 0x95,
  kQuotaExceeded = 0x97,
  kAdministrativeAction = 0x98,
  kQosNotSupported = 0x9B,
  kUseAnotherServer = 0x9C,
  kMaximumConnectTime = 0xA0,
};

constexpr bool IsFailure(Reason reason) { return reason >= Reason::kUnspecified; }

/// Why input is refused. True if it is.
struct [[nodiscard]] Fault {
  Reason reason = Reason::kSuccess;
  std::string_view text = {};  // a constant, for the log

  explicit operator bool() const { return reason != Reason::kSuccess; }
};

/// A whole packet, as views of the input.
struct Packet {
  std::string_view bytes;  // with the fixed header
  std::string_view body;   // without it

  PacketType type() const { return static_cast<PacketType>(static_cast<uint8_t>(bytes[0]) >> 4U); }
  uint8_t flags() const { return static_cast<uint8_t>(bytes[0]) & 15U; }
};

/// The flags of a PUBLISH.
constexpr uint8_t PublishFlags(uint8_t qos, bool retain, bool dup = false) {
  return static_cast<uint8_t>((dup ? 8U : 0U) | unsigned{qos} << 1U | (retain ? 1U : 0U));
}
constexpr uint8_t QosOfFlags(unsigned flags) { return static_cast<uint8_t>(flags >> 1U & 3U); }

/// What a client asks of one filter.
struct FilterOptions {
  uint8_t qos = 0;
  bool no_local = false;
  bool retain_as_published = false;
  uint32_t subscription_id = 0;  // 0: none

  friend bool operator==(const FilterOptions&, const FilterOptions&) = default;
};

inline constexpr uint32_t kVarintMax = 268'435'455;
inline constexpr size_t kFieldBytesMax = UINT16_MAX;
/// As a session expiry interval.
inline constexpr uint32_t kNever = UINT32_MAX;

}  // namespace martlet::mqtt
