// Which deliveries of a push consumer are new, and whether some were lost on the way.
#pragma once

#include <algorithm>
#include <cstdint>

#include "mqtt/stream_api.h"

namespace martlet::mqtt {

/// A consumer numbers its deliveries without gaps, and from 1 again after a reset, which repeats
/// all from its first unacknowledged message on.
struct ConsumerPosition {
  enum class Verdict : uint8_t {
    kNew,
    kSeen,     // a reset has repeated it
    kTimeout,  // its ack is overdue; the caller knows whether it has this message
    kGap,      // earlier ones are missing, so it must wait for a reset
  };

  /// Returns whether a reset has to come first.
  bool Start(const ConsumerInfo& info) {
    can_reset = info.can_reset;
    next_delivery = info.delivered + 1;
    sent_before = std::max(sent_before, info.delivered_sequence);
    const bool is_behind = info.unacknowledged > 0;
    last_sequence =
        std::max(last_sequence, is_behind ? info.ack_floor_sequence : info.delivered_sequence);
    if (is_behind && can_reset) AwaitReset();
    return is_behind && can_reset;
  }
  /// Only a first delivery is taken from now on.
  void AwaitReset() { next_delivery = 1; }

  Verdict Judge(const DeliveryInfo& at) const {
    if (can_reset && at.delivery != next_delivery && at.delivery != 1) return Verdict::kGap;
    if (at.sequence > last_sequence) return Verdict::kNew;
    return at.count > 1 ? Verdict::kTimeout : Verdict::kSeen;
  }
  /// For each delivery that was no gap and has been handled.
  void Take(const DeliveryInfo& at) {
    next_delivery = at.delivery + 1;
    last_sequence = std::max(last_sequence, at.sequence);
  }
  /// Whether the client may have had it.
  bool IsDuplicate(const DeliveryInfo& at) const {
    return at.count > 1 || at.sequence <= sent_before;
  }

  uint64_t next_delivery = 1;
  uint64_t last_sequence = 0;  // all messages up to it were taken
  uint64_t sent_before = 0;    // the last one that went to an earlier connection
  bool can_reset = false;
};

}  // namespace martlet::mqtt
