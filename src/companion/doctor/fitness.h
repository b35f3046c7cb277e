// Judges which CPUs are fit for shards.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "host/setup.h"

namespace martlet::doctor {

struct Delay {
  double p50_us = 0;
  double p99_us = 0;
};

/// What was measured on one CPU.
struct CpuLatency {
  int cpu = 0;
  double stolen_percent = 0;   // of the time, in gaps above 5 us
  double threads_percent = 0;  // the part of it in which other threads ran
  double longest_gap_us = 0;
  int64_t gaps = 0;
  int64_t interrupts = 0;
  std::optional<int64_t> firmware_interrupts;  // needs root and an Intel CPU
  Delay wake_up;
  std::optional<Delay> ring_asleep;  // both need a second CPU
  std::optional<Delay> ring_awake;
};
using Latencies = std::vector<CpuLatency>;

enum class Fitness : uint8_t { kFit, kUsable, kUnfit };
Fitness Judge(const CpuLatency& latency);

/// The best CPUs for shards: fit ones, else usable ones; on the first card's node if it has any;
/// one for each core; and never all cores of the host. Empty if none is usable.
host::Cpus RecommendCpus(const Latencies& latencies, const host::Setup& setup, host::Tree& tree);

/// "fit: 2-5; usable: 0-1".
std::string FitnessText(const Latencies& latencies);
std::string LatencyHeading();
std::string LatencyRow(const CpuLatency& latency);
std::string LatencyJson(const Latencies& latencies, const host::Cpus& recommended);

}  // namespace martlet::doctor
