#include "companion/load/recorder.h"

#include <algorithm>

namespace martlet::load {

void Recorder::Begin(const RunTimes& times) {
  times_ = times;
  // Bounded: a run by count has no end of its own.
  constexpr uint64_t kIntervalsMax = 3600;
  intervals_max_ =
      std::min((times.end - times.begin + times.interval - 1) / times.interval, kIntervalsMax);
  // Those of most runs; more are made when they begin, for they take memory.
  constexpr size_t kFirst = 16;
  intervals_.assign(std::min(intervals_max_, kFirst), measure::Histogram(kIntervalDigits));
}

}  // namespace martlet::load
