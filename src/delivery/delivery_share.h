// How much of a link's queue is from senders that wait for it. Pure.
#pragma once

#include <algorithm>
#include <cstdint>

#include "delivery/message.h"
#include "delivery/origin.h"

namespace martlet::delivery {

/// Whether it is a delivery of a consumer, or an answer of this server's JetStream.
inline bool IsOfStream(const Message& message, Origin origin) {
  return !message.shown_subject.empty() || IsForClientsOnly(origin);
}

/// Deliveries wait while a link is full (see LinkQueues), but those of many streams can be on their
/// way at once. So they do not count against max_pending, up to as much again. Nor does what a
/// held publisher had already sent, which ShardOutbox bounds.
class DeliveryShare {
 public:
  /// `before` is what the queue had without these bytes.
  void Add(uint64_t bytes, uint64_t before, uint64_t limit) {
    bytes_ = std::min(std::min(bytes_, before) + bytes, limit);
  }
  void AddOfHeld(uint64_t bytes, uint64_t before) { of_held_ = std::min(of_held_, before) + bytes; }
  /// The rest of a queue of that length.
  uint64_t Others(uint64_t pending) {
    bytes_ = std::min(bytes_, pending);
    of_held_ = std::min(of_held_, pending - bytes_);
    return pending - bytes_ - of_held_;
  }

 private:
  uint64_t bytes_ = 0;    // too many, if they were first in the queue
  uint64_t of_held_ = 0;  // likewise
};

}  // namespace martlet::delivery
