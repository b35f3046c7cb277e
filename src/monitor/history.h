// The last hour of rates and diagnoses, for the console. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <vector>

#include "json/writer.h"
#include "metrics/diagnosis.h"
#include "metrics/histogram.h"

namespace martlet::monitor {

/// The counters of a server at one moment.
struct Reading {
  using Buckets = std::array<uint64_t, metrics::Histogram::kBuckets>;

  uint64_t at_ns = 0;  // on the monotonic clock, like all times here
  uint64_t received = 0;
  uint64_t sent = 0;
  uint64_t cpu_ns = 0;
  uint64_t resident_bytes = 0;
  uint64_t store_bytes = 0;
  Buckets transit = {};
  Buckets syncs = {};
};

/// Bound: kPointsMax points and kProblemsMax problems, whose texts are cut to kTextBytesMax.
class History {
 public:
  static constexpr uint64_t kIntervalMs = 10'000;
  static constexpr uint64_t kKeptNs = uint64_t{3600} * 1'000'000'000;
  static constexpr size_t kPointsMax = 360;
  static constexpr size_t kProblemsMax = 200;
  static constexpr size_t kTextBytesMax = 512;

  void Add(const Reading& reading);
  /// All that is wrong now. A problem that is not among them has ended.
  void Add(const std::vector<metrics::Diagnosis>& diagnoses, uint64_t now_ns);
  /// A JSON object. Its times are seconds before `now_ns`.
  void Write(uint64_t now_ns, json::Writer& json) const;

 private:
  struct Point {
    uint64_t at_ns = 0;
    uint64_t received = 0;  // in a second, like the next two
    uint64_t sent = 0;
    uint64_t cpu_us = 0;
    uint64_t resident_bytes = 0;
    uint64_t store_bytes = 0;
    uint64_t transit_p50_ns = 0;  // 0: there was none
    uint64_t transit_p99_ns = 0;
    uint64_t sync_p50_ns = 0;
    uint64_t sync_p99_ns = 0;
  };
  struct Problem {
    metrics::Diagnosis latest;
    uint64_t first_ns = 0;
    uint64_t last_ns = 0;
    bool has_ended = false;
  };

  std::optional<Reading> last_;
  std::deque<Point> points_;
  std::vector<Problem> problems_;  // the oldest first
};

}  // namespace martlet::monitor
