// The results of a run. Plain data.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "companion/load/plan.h"
#include "companion/measure/histogram.h"
#include "companion/measure/process.h"

namespace martlet::load {

/// One number with its name. `id` is stable ("deliveries_per_second"), because JSON, CSV and
/// comparisons use it.
struct Figure {
  std::string id;
  std::string label;  // "server CPU per delivery"
  double value = 0;
  std::string unit;  // "1/s", "us", "B", "%", ""
  bool higher_is_better = true;
  bool compared = true;  // whether a comparison gives a verdict on it
};

struct Latency {
  std::string id;                // "intended", "actual", "round_trip", "connect"
  std::string label;             // "latency from the intended send time"
  measure::Histogram histogram;  // nanoseconds
};

/// One part of a run.
struct Interval {
  double begin_seconds = 0;  // since the end of the warm-up
  double seconds = 0;
  uint64_t messages = 0;          // deliveries, or else publications, requests or connects
  uint64_t bytes = 0;             // of their payloads
  double server_cpu_seconds = 0;  // 0: unknown
  int64_t p50_ns = 0;             // of the first latency; 0: none
  int64_t p99_ns = 0;
  int64_t max_ns = 0;
};

/// Messages that did not arrive as sent. A single one fails the run.
struct Faults {
  uint64_t lost = 0;
  uint64_t duplicated = 0;
  uint64_t reordered = 0;
  uint64_t corrupted = 0;
  std::vector<std::string> named;  // the first few: "subscriber 2: publisher 0 message 4711 lost"
  bool any() const { return lost + duplicated + reordered + corrupted > 0; }
};

struct ServerSettings {
  std::string name;
  std::string version;
  std::string language;  // "go1.24.3", "c++23"
  std::string url;
  int pid = 0;  // 0: not on this machine, or not found
};

struct Result {
  Plan plan;
  ServerSettings server;
  std::string backend;  // of the client: "io_uring (...)"
  double seconds = 0;   // duration of the measurement
  uint64_t sent = 0;    // during the measurement
  uint64_t delivered = 0;
  bool held_back = false;  // an open loop had to wait for the server before it could send

  std::vector<Figure> figures;  // the first is the headline
  std::vector<Latency> latencies;
  std::vector<Interval> intervals;
  Faults faults;

  bool server_known = false;          // whether the server's process could be observed
  measure::ProcessUse server_use;     // differences over `seconds`; resident bytes at the end
  double client_cpu_share = 0;        // of the busiest worker thread, 0 to 1
  double server_cpu_share = 0;        // CPU seconds per second
  double other_cpu_share = 0;         // of the machine's CPUs, used by neither client nor server
  std::vector<std::string> warnings;  // "the client is the bottleneck: ..."

  const Figure* Find(std::string_view id) const {
    for (const Figure& figure : figures) {
      if (figure.id == id) return &figure;
    }
    return nullptr;
  }
};

}  // namespace martlet::load
