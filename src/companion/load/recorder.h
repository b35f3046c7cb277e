// The latencies of one worker thread, in total and by interval.
#pragma once

#include <cstdint>
#include <vector>

#include "companion/measure/histogram.h"

namespace martlet::load {

/// The times of a run in monotonic nanoseconds, set before the first message.
struct RunTimes {
  uint64_t start = 0;             // offset 0 of all schedules
  uint64_t begin = 0;             // end of the warm-up, and start of the measurement
  uint64_t end = 0;               // no message is due or sent from this time on
  uint64_t give_up = UINT64_MAX;  // ... except late ones of an open loop, until this time
  uint64_t interval = 1'000'000'000;
};

/// Records messages that were due (in a closed loop: started) during the measurement.
///
/// Thread:     its worker's; others may read it after the worker has stopped.
class Recorder {
 public:
  static constexpr int kIntervalDigits = 2;

  void Begin(const RunTimes& times);

  /// `due` is the time when the message was due, and `sent` when it was handed over (0: unknown).
  void Record(uint64_t due, uint64_t sent, uint64_t now) {
    if (due < times_.begin || due >= times_.end) return;
    intended_.Record(static_cast<int64_t>(now - due));
    if (sent != 0) actual_.Record(static_cast<int64_t>(now - sent));
    const size_t interval = (due - times_.begin) / times_.interval;
    if (interval >= intervals_max_) return;
    if (interval >= intervals_.size()) [[unlikely]] {
      intervals_.resize(interval + 1, measure::Histogram(kIntervalDigits));
    }
    intervals_[interval].Record(static_cast<int64_t>(now - due));
  }
  /// Records the delay of the sender itself.
  void RecordDelay(uint64_t due, uint64_t sent) {
    if (due >= times_.begin && due < times_.end) delay_.Record(static_cast<int64_t>(sent - due));
  }
  /// Records a reply in a run whose other latencies are one-way.
  void RecordRoundTrip(uint64_t due, uint64_t now) {
    if (due >= times_.begin && due < times_.end)
      round_trip_.Record(static_cast<int64_t>(now - due));
  }
  /// Records that a message which was due had to wait because too many were in flight.
  void RecordHeldBack() { held_back_ = true; }

  bool held_back() const { return held_back_; }
  const measure::Histogram& round_trip() const { return round_trip_; }
  const measure::Histogram& intended() const { return intended_; }
  const measure::Histogram& actual() const { return actual_; }
  const measure::Histogram& delay() const { return delay_; }
  const std::vector<measure::Histogram>& intervals() const { return intervals_; }

 private:
  RunTimes times_;
  measure::Histogram intended_;
  measure::Histogram actual_;
  measure::Histogram delay_;
  measure::Histogram round_trip_;
  bool held_back_ = false;
  size_t intervals_max_ = 0;
  std::vector<measure::Histogram> intervals_;  // by due time
};

}  // namespace martlet::load
