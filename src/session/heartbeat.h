// Tracks a peer's liveness and round-trip time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "handover/fields.h"

namespace martlet::session {

/// Tracks unanswered PINGs and how long the last answer took. Pure: each call passes the time in
/// nanoseconds, from any clock.
class Heartbeat {
 public:
  /// Whether `max` PINGs are unanswered.
  bool IsStale(int max) const { return int64_t{unanswered_} + 1 > max; }

  void OnPingSent(uint64_t now_ns) {
    ++unanswered_;
    OnProbeSent(now_ns);
  }
  /// A PING that only measures: it does not count towards IsStale().
  void OnProbeSent(uint64_t now_ns) {
    measures_ = true;
    sent_ns_ = now_ns;
  }
  /// False when no PING of OnPingSent() was waiting for it: nothing new is known then.
  bool OnPong(uint64_t now_ns) {
    unanswered_ = 0;
    if (!std::exchange(measures_, false)) return false;
    Measure(sent_ns_, now_ns);
    return true;
  }
  /// Records a round trip measured without a PING.
  void Measure(uint64_t from_ns, uint64_t to_ns) {
    round_trip_ns_ = std::max<uint64_t>(1, to_ns - from_ns);  // it has been measured
  }

  bool awaits_pong() const { return measures_; }
  /// When the last PING went; 0: none has.
  uint64_t last_ping_ns() const { return sent_ns_; }
  /// 0: not known.
  uint64_t round_trip_ns() const { return round_trip_ns_; }

  void Export(handover::Writer& out) const {
    const handover::Writer::Group group(out);
    out.Number(unanswered_);
    out.Flag(measures_);
    out.Number(sent_ns_);
    out.Number(round_trip_ns_);
  }
  void Import(handover::Reader& in) {
    handover::Reader fields = in.Group();
    unanswered_ = fields.As<uint32_t>();
    measures_ = fields.Flag();
    sent_ns_ = fields.Number();
    round_trip_ns_ = fields.Number();
  }

 private:
  uint32_t unanswered_ = 0;
  bool measures_ = false;  // the last one has no answer yet
  uint64_t sent_ns_ = 0;
  uint64_t round_trip_ns_ = 0;
};

}  // namespace martlet::session
