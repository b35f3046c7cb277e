// The properties of version 5.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "mqtt/fields.h"
#include "mqtt/packet.h"

namespace martlet::mqtt {

enum class PropertyId : uint8_t {
  kPayloadFormat = 0x01,
  kMessageExpiry = 0x02,
  kContentType = 0x03,
  kResponseTopic = 0x08,
  kCorrelationData = 0x09,
  kSubscriptionId = 0x0B,
  kSessionExpiry = 0x11,
  kAssignedClientId = 0x12,
  kServerKeepAlive = 0x13,
  kAuthenticationMethod = 0x15,
  kAuthenticationData = 0x16,
  kRequestProblemInformation = 0x17,
  kWillDelay = 0x18,
  kRequestResponseInformation = 0x19,
  kResponseInformation = 0x1A,
  kServerReference = 0x1C,
  kReasonString = 0x1F,
  kReceiveMaximum = 0x21,
  kTopicAliasMaximum = 0x22,
  kTopicAlias = 0x23,
  kMaximumQos = 0x24,
  kRetainAvailable = 0x25,
  kUser = 0x26,
  kMaximumPacketSize = 0x27,
  kWildcardsAvailable = 0x28,
  kSubscriptionIdsAvailable = 0x29,
  kSharedSubscriptionsAvailable = 0x2A,
};

struct Property {
  PropertyId id = {};
  uint32_t number = 0;
  std::string_view text = {};   // a string or binary data; the name of a user property
  std::string_view value = {};  // of a user property
};

/// Where a client may send properties.
enum class PropertyPlace : uint8_t {
  kConnect,
  kWill,
  kPublish,
  kAck,
  kSubscribe,
  kUnsubscribe,
  kDisconnect,
};

/// Takes the length and the properties from `fields`, and checks them all. `block` is without the
/// length.
Fault TakeProperties(FieldReader& fields, PropertyPlace place, std::string_view& block);

/// Takes the next one. Returns false at the end, and for one that is malformed.
bool NextProperty(FieldReader& block, Property& property);

template <class Visit>
void ForEachProperty(std::string_view block, Visit&& visit) {
  FieldReader fields(block);
  for (Property property; fields.more() && NextProperty(fields, property);) visit(property);
}

/// REQUIRES: its strings have at most kFieldBytesMax bytes.
void AppendProperty(const Property& property, std::string& out);

}  // namespace martlet::mqtt
