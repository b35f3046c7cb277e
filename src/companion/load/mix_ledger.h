// Checks who received each message of the production mix. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "companion/load/ledger.h"
#include "companion/load/mix_layout.h"
#include "companion/load/mix_script.h"

namespace martlet::load {

/// A short-lived subscription, and what it has received.
struct MixWatch {
  MixSubscription subscription;
  uint16_t begun = 0;                         // a bit for each kind of which it has an event
  std::array<uint16_t, kMixKinds> last = {};  // MixMessage::position, by kind
};

/// Keeps the missing deliveries of each message in flight. Each must arrive once, and a consumer
/// must get the messages of a producer in their order, whatever their subjects.
///
/// Memory:     8 bytes for each message since the oldest incomplete one. After kSpanMax further
///             messages, that one counts as lost.
class MixLedger {
 public:
  static constexpr size_t kSpanMax = size_t{1} << 23;

  /// Borrows both.
  MixLedger(const MixLayout& layout, FaultBook& book);

  /// Adds the message with the next number.
  void Sent(uint32_t subject, bool request);
  uint64_t sent() const { return first_ + entries_.size(); }
  /// The number of messages that lack a delivery or their reply.
  uint64_t in_flight() const { return in_flight_; }

  // These return whether the delivery was expected and is new. REQUIRES: the message was sent.

  bool Take(uint32_t consumer, const MixSubscription& subscription, const MixMessage& message,
            bool request);
  bool TakeReply(const MixMessage& message);
  /// Its first and last event depend on timing, but none between them may be missing.
  bool TakeWatched(uint32_t consumer, MixWatch& watch, const MixMessage& message, bool request);

  /// Counts what is still missing as lost.
  void Close();

 private:
  struct Entry {
    uint32_t subject = 0;
    MixAudience missing = 0;
  };
  bool Strike(uint64_t number, MixAudience bit);
  void DropFirst();
  void AddUnwanted(uint32_t consumer, const MixSubscription& subscription,
                   const MixMessage& message, bool request);
  std::string Who(uint32_t consumer, const MixSubscription& subscription) const;

  const MixLayout& layout_;
  FaultBook& book_;
  std::deque<Entry> entries_;
  uint64_t first_ = 0;  // the number of entries_.front()
  uint64_t in_flight_ = 0;
  std::vector<uint64_t> latest_;  // the highest number, by consumer and producer
};

}  // namespace martlet::load
