// What a pull consumer with acks may deliver, given what its workers have answered. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "model/stream_model.h"

namespace martlet::simulator {

/// Workers learn of deliveries late and in any order, so it judges most rules at the end. Checks
/// return the rule that is broken, or null.
class ConsumerModel {
 public:
  struct Settings {
    std::string name;
    std::vector<std::string> filters;
    uint64_t start = 1;
    Time ack_wait = 0;
    int64_t max_deliver = -1;
    bool has_backoff = false;  // from the second delivery on, it waits twice as long
    bool orders_by_subject = false;
    bool has_dead_letters = false;
    bool acks_all = false;  // an ack also counts for all earlier messages
    /// A failure can lose a delivery that was counted.
    bool meets_failures = false;
    /// It can also lose the count of one that was made.
    bool may_repeat_counts = false;
  };
  /// The server has sent it between these two times.
  struct Delivery {
    Time asked_at = 0;
    Time received_at = 0;
  };

  ConsumerModel(const StreamModel& stream, Settings settings);

  const Settings& settings() const { return settings_; }

  const char* CheckDelivery(uint64_t sequence, const std::string& subject, int64_t count,
                            Delivery delivery);
  /// When a worker sends these.
  void OnNak(uint64_t sequence, Time again_from);
  void OnAckOrTerm(uint64_t sequence, bool is_ack, Time now);
  /// The ack or TERM is durable since then.
  void OnConfirmed(uint64_t sequence, Time since);
  /// When the server has confirmed it.
  void OnPause(Time now, Time until) { pauses_[now] = until; }

  /// REQUIRES: the consumer has said that nothing is pending.
  const char* CheckDeadLetter(uint64_t sequence);
  /// REQUIRES: the same, and all dead letters are checked.
  const char* CheckEnd(uint64_t sequence, Time now);

 private:
  struct Fate {
    std::map<int64_t, Delivery> deliveries;  // by their count
    Time again_from = kNever;                // by a NAK
    Time ended_from = kNever;
    Time confirmed_at = kNever;
    bool has_ack = false;
    bool has_term = false;
    bool has_letter = false;
  };

  bool Selects(uint64_t sequence, const std::string& subject) const;
  /// The first one that an ack of this sequence covers, unless an earlier ack has, by that `time`.
  uint64_t FirstCovered(uint64_t sequence, Time Fate::*field, Time time);
  bool MayBeExhausted(const Fate& fate) const;
  const char* CheckRedeliveries(const Fate& fate) const;
  bool IsOvertaken(uint64_t sequence);

  const StreamModel& stream_;
  Settings settings_;
  std::map<uint64_t, Fate> fates_;
  std::map<Time, Time> pauses_;  // their beginnings and ends
};

}  // namespace martlet::simulator
