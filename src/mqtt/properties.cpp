#include "mqtt/properties.h"

#include <array>

#include "base/varint.h"

namespace martlet::mqtt {
namespace {

enum class PropertyType : uint8_t {
  kUnknown,
  kFlag,
  kShort,
  kLong,
  kVarint,
  kText,
  kBinary,
  kPair
};

struct PropertyRule {
  PropertyType type = PropertyType::kUnknown;
  unsigned places = 0;  // a bit for each PropertyPlace
  bool refuses_zero = false;
};

template <class... Places>
constexpr unsigned In(Places... places) {
  return ((1U << static_cast<unsigned>(places)) | ...);
}

constexpr auto kPropertyRules = [] {
  using Id = PropertyId;
  using Type = PropertyType;
  using enum PropertyPlace;
  std::array<PropertyRule, static_cast<size_t>(Id::kSharedSubscriptionsAvailable) + 1> rules;
  const auto set = [&](Id id, PropertyRule rule) { rules[static_cast<size_t>(id)] = rule; };
  set(Id::kPayloadFormat, {Type::kFlag, In(kPublish, kWill)});
  set(Id::kMessageExpiry, {Type::kLong, In(kPublish, kWill)});
  set(Id::kContentType, {Type::kText, In(kPublish, kWill)});
  set(Id::kResponseTopic, {Type::kText, In(kPublish, kWill)});
  set(Id::kCorrelationData, {Type::kBinary, In(kPublish, kWill)});
  set(Id::kSubscriptionId, {Type::kVarint, In(kSubscribe), true});
  set(Id::kSessionExpiry, {Type::kLong, In(kConnect, kDisconnect)});
  set(Id::kAssignedClientId, {Type::kText});
  set(Id::kServerKeepAlive, {Type::kShort});
  set(Id::kAuthenticationMethod, {Type::kText, In(kConnect)});
  set(Id::kAuthenticationData, {Type::kBinary, In(kConnect)});
  set(Id::kRequestProblemInformation, {Type::kFlag, In(kConnect)});
  set(Id::kWillDelay, {Type::kLong, In(kWill)});
  set(Id::kRequestResponseInformation, {Type::kFlag, In(kConnect)});
  set(Id::kResponseInformation, {Type::kText});
  set(Id::kServerReference, {Type::kText, In(kDisconnect)});
  set(Id::kReasonString, {Type::kText, In(kAck, kDisconnect)});
  set(Id::kReceiveMaximum, {Type::kShort, In(kConnect), true});
  set(Id::kTopicAliasMaximum, {Type::kShort, In(kConnect)});
  set(Id::kTopicAlias, {Type::kShort, In(kPublish)});
  set(Id::kMaximumQos, {Type::kFlag});
  set(Id::kRetainAvailable, {Type::kFlag});
  set(Id::kUser, {Type::kPair, ~0U});
  set(Id::kMaximumPacketSize, {Type::kLong, In(kConnect), true});
  set(Id::kWildcardsAvailable, {Type::kFlag});
  set(Id::kSubscriptionIdsAvailable, {Type::kFlag});
  set(Id::kSharedSubscriptionsAvailable, {Type::kFlag});
  return rules;
}();

PropertyRule RuleOf(PropertyId id) {
  const auto index = static_cast<size_t>(id);
  return index < kPropertyRules.size() ? kPropertyRules[index] : PropertyRule();
}

}  // namespace

bool NextProperty(FieldReader& block, Property& property) {
  property = {.id = static_cast<PropertyId>(block.Byte())};
  switch (RuleOf(property.id).type) {
    case PropertyType::kUnknown:
      return false;
    case PropertyType::kFlag:
      property.number = block.Byte();
      break;
    case PropertyType::kShort:
      property.number = block.Short();
      break;
    case PropertyType::kLong:
      property.number = block.Long();
      break;
    case PropertyType::kVarint:
      property.number = block.Varint();
      break;
    case PropertyType::kText:
      property.text = block.Text();
      break;
    case PropertyType::kBinary:
      property.text = block.Binary();
      break;
    case PropertyType::kPair:
      property.text = block.Text();
      property.value = block.Text();
      break;
  }
  return block.ok();
}

Fault TakeProperties(FieldReader& fields, PropertyPlace place, std::string_view& block) {
  block = fields.Take(fields.Varint());
  if (!fields.ok()) return {Reason::kMalformedPacket, "the packet ends before its properties do"};
  uint64_t seen = 0;
  Property property;
  for (FieldReader rest(block); rest.more();) {
    if (!NextProperty(rest, property)) return {Reason::kMalformedPacket, "malformed property"};
    const PropertyRule rule = RuleOf(property.id);
    if ((rule.places & In(place)) == 0) {
      const bool has_filters =
          place == PropertyPlace::kSubscribe || place == PropertyPlace::kUnsubscribe;
      return {has_filters ? Reason::kMalformedPacket : Reason::kProtocolError,
              "a property is not allowed in this packet"};
    }
    const uint64_t bit = uint64_t{1} << static_cast<unsigned>(property.id);
    if ((seen & bit) != 0 && property.id != PropertyId::kUser)
      return {Reason::kProtocolError, "a property is repeated"};
    seen |= bit;
    if ((rule.refuses_zero && property.number == 0) ||
        (rule.type == PropertyType::kFlag && property.number > 1)) {
      return {Reason::kProtocolError, "a property has an invalid value"};
    }
    if (property.id == PropertyId::kResponseTopic &&
        (property.text.empty() || property.text.find_first_of("+#") != std::string_view::npos)) {
      return {Reason::kProtocolError, "invalid response topic"};
    }
  }
  return {};
}

void AppendProperty(const Property& property, std::string& out) {
  out += static_cast<char>(property.id);
  switch (RuleOf(property.id).type) {
    case PropertyType::kUnknown:
    case PropertyType::kFlag:
      out += static_cast<char>(property.number);
      return;
    case PropertyType::kShort:
      return AppendShort(property.number, out);
    case PropertyType::kLong:
      return AppendLong(property.number, out);
    case PropertyType::kVarint:
      return base::AppendUvarint(property.number, out);
    case PropertyType::kText:
    case PropertyType::kBinary:
      return AppendBinary(property.text, out);
    case PropertyType::kPair:
      AppendBinary(property.text, out);
      return AppendBinary(property.value, out);
  }
}

}  // namespace martlet::mqtt
