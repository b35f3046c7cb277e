// The charts of a report.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "companion/load/result.h"

namespace martlet::report {

/// One latency in a chart with others.
struct LatencyLine {
  std::string label;
  size_t colour = 0;
  bool dashed = false;
  const load::Latency* latency = nullptr;  // borrowed
};

/// Latency over 1/(1-p) with a logarithmic scale, which gives room to the slowest messages. Empty
/// latencies are omitted; without any, the result is empty. `id` must be unique on the page, here
/// and below.
std::string PercentileChart(const std::string& id, const std::vector<LatencyLine>& lines);

/// The share of messages with at most this latency.
std::string DistributionChart(const std::string& id, const std::vector<LatencyLine>& lines);

/// Messages per second in each interval. Empty if there are no intervals.
std::string RateChart(const std::string& id, const std::vector<load::Interval>& intervals);

/// p50, p99 and maximum of each interval. Empty if there is no latency.
std::string IntervalLatencyChart(const std::string& id,
                                 const std::vector<load::Interval>& intervals);

}  // namespace martlet::report
