// Calculates the figures of a result from counters and times.
#pragma once

#include <cstdint>
#include <vector>

#include "companion/load/recorder.h"
#include "companion/load/result.h"

namespace martlet::load {

inline constexpr uint64_t kSecondNs = 1'000'000'000;

/// Merges the workers' histograms into the latencies and intervals of `result`.
void AddLatencies(const std::vector<const Recorder*>& recorders, Result& result);

/// Adds the rate, the server CPU per message and, if measured, the percentiles of latencies.
void AddMessageFigures(Result& result);

/// Adds the rate and the server CPU by published messages, and the round trips of requests.
void AddMixFigures(Result& result);

/// Adds the evenness of a queue group: chi-squared divided by its degrees of freedom. Random
/// selection gives about 1, and lower values are more even.
void AddQueueFigure(const std::vector<uint64_t>& delivered_each, Result& result);

void AddChurnFigure(uint64_t pairs, Result& result);
void AddFloodFigure(uint64_t messages, Result& result);

/// Adds warnings if the client was the bottleneck, or if other programs disturbed the run.
void AddWarnings(Result& result);

}  // namespace martlet::load
