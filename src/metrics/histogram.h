// Durations, counted in buckets that double in width.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

#include "base/counter.h"

namespace martlet::metrics {

/// Bucket i ends at 2^i microseconds, and the last one has no end.
///
/// Thread: one writes; any may read.
struct Histogram {
  static constexpr size_t kBuckets = 25;

  void Add(uint64_t ns, uint64_t count = 1) {
    const uint64_t whole_us = (std::max<uint64_t>(ns, 1) - 1) / 1000;
    buckets[std::min<size_t>(std::bit_width(whole_us), kBuckets - 1)].Add(count);
    sum_ns.Add(ns * count);
  }

  std::array<base::Counter, kBuckets> buckets;
  base::Counter sum_ns;
};

}  // namespace martlet::metrics
