// Observes a run from outside: counters, server process, machine.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "companion/load/result.h"
#include "companion/measure/process.h"

namespace martlet::load {

/// The counters of a run, read on the sampling thread.
struct Counts {
  uint64_t sent = 0;
  uint64_t delivered = 0;
  uint64_t delivered_bytes = 0;  // only where sizes vary
  uint64_t churned = 0;
  uint64_t flooded = 0;
  std::vector<double> thread_cpu_seconds;  // of each worker
};

/// Takes samples at the start of the measurement and at the end of each interval, and calculates
/// all parts of a result that are differences between samples.
///
/// Thread:     one, the caller's of Run().
class Sampler {
 public:
  /// `server_pid` 0 means that the server is not observed. `bytes_each` is the payload of a
  /// message, or 0 if sizes vary.
  Sampler(int server_pid, uint32_t bytes_each, std::function<Counts()> read)
      : pid_(server_pid), bytes_each_(bytes_each), read_(std::move(read)) {}

  void Begin();
  /// The same ahead of time, for work that begins at `begin_ns`.
  void BeginAt(uint64_t begin_ns);
  /// Ends an interval and returns it without latencies.
  Interval Lap();
  /// Sets everything that follows from all samples together: seconds, sent, delivered, intervals,
  /// process use and CPU shares.
  void Finish(Result& result) const;
  uint64_t churned() const { return last_.counts.churned - first_.counts.churned; }
  uint64_t flooded() const { return last_.counts.flooded - first_.counts.flooded; }

 private:
  struct Sample {
    uint64_t now_ns = 0;
    Counts counts;
    std::optional<measure::ProcessUse> server;
    double machine_seconds = 0;
    double own_seconds = 0;
  };
  Sample Take();

  int pid_;
  uint32_t bytes_each_;
  std::function<Counts()> read_;
  Sample first_;
  Sample last_;
  std::vector<Interval> laps_;
};

/// The CPU seconds that all threads of this process have used.
double OwnCpuSeconds();

}  // namespace martlet::load
