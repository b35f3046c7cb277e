// The packet identifiers of messages to a persistent session.
//
// They follow from the consumer and the stream sequence, so that any server repeats a message with
// the same one, and nothing has to be stored before it is sent. A client drops a message with QoS 2
// whose identifier it still holds. So each consumer has a range of its own for those, within which
// messages are repeated in order.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/hash.h"

namespace martlet::mqtt {

/// Sizes are prime, so that sequences with a regular distance use the whole range.
inline constexpr unsigned kQos1Ids = 32749;
inline constexpr unsigned kIdsInRange = 509;
inline constexpr unsigned kConsumerRanges = 63;
/// The rest are for messages whose own identifier is in use. Such a choice has to be stored.
inline constexpr unsigned kFirstSpareId = 1 + kQos1Ids + kConsumerRanges * kIdsInRange;
inline constexpr unsigned kSpareIds = UINT16_MAX + 1 - kFirstSpareId;
static_assert(kSpareIds == 719);

/// A part of the stored format: it must be the same in every release.
inline unsigned RangeOf(std::string_view consumer) {
  return static_cast<unsigned>(base::HashBytes(consumer, 0) % kConsumerRanges);
}

constexpr uint16_t PacketIdOf(uint8_t qos, unsigned range, uint64_t sequence) {
  return static_cast<uint16_t>(qos == 2
                                   ? 1 + kQos1Ids + range * kIdsInRange + sequence % kIdsInRange
                                   : 1 + (sequence + uint64_t{range} * kIdsInRange) % kQos1Ids);
}

}  // namespace martlet::mqtt
