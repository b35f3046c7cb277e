// Counts latencies with constant relative precision, in the format of HdrHistogram.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <absl/functional/function_ref.h>

namespace martlet::measure {

/// Counts values between 0 and `highest` with `digits` significant decimal digits.
///
/// Layout, bucket bounds and percentiles are those of HdrHistogram (unit magnitude 0), so the same
/// values give the same results. By convention the values are nanoseconds.
///
/// A value above `highest` is counted as `highest` and in clamped(), and a negative one as 0.
///
/// Memory:     8 bytes times 2^ceil(log2(2 * 10^digits)) / 2 times (octaves above it + 1). With 3
///             digits up to an hour: 264 KiB.
/// Thread:     one writer at a time; readers after it has stopped.
/// Source:     HdrHistogram's AbstractHistogram.java.
class Histogram {
 public:
  static constexpr int64_t kHourNs = 3'600'000'000'000;

  Histogram() : Histogram(3) {}
  /// REQUIRES: `digits` is 1 to 5, and `highest` at least 2.
  explicit Histogram(int digits, int64_t highest = kHourNs);

  void Record(int64_t value, uint64_t times = 1) {
    if (value > highest_) {
      clamped_ += times;
      value = highest_;
    }
    counts_[IndexOf(std::max<int64_t>(value, 0))] += times;
    count_ += times;
  }
  /// Adds the counts of `other`, which must have the same digits and highest value.
  void Merge(const Histogram& other);
  void Clear();

  uint64_t count() const { return count_; }
  uint64_t clamped() const { return clamped_; }
  int digits() const { return digits_; }
  /// The bounds of the lowest and the highest used bucket, so Min() can be lower than the lowest
  /// value. They are 0 if the histogram is empty, like the next three.
  int64_t Min() const;
  int64_t Max() const;
  double Mean() const;
  double StandardDeviation() const;
  /// Returns the highest value that is equivalent to the given `percentile` (0 to 100), or the
  /// lowest one for percentile 0.
  int64_t ValueAt(double percentile) const;

  /// Calls `visit(highest value of the bucket, its count)` for each bucket that is not empty, in
  /// ascending order.
  void ForEach(absl::FunctionRef<void(int64_t value, uint64_t count)> visit) const;

  /// Returns the output of HdrHistogram's outputPercentileDistribution (.hgrm), with values divided
  /// by `unit` (1000: microseconds) and `ticks` lines for each halving of the distance to 100 %. It
  /// is identical to that of the C library. Java rounds the twelfth decimal of a percentile up
  /// where C rounds to even.
  std::string PercentileText(double unit = 1000.0, int ticks = 5) const;

 private:
  /// The octave of a value selects a half of the sub-buckets, and its leading bits select one of
  /// them. Octave 0 has both halves.
  size_t IndexOf(int64_t value) const {
    const auto bits = static_cast<uint64_t>(value);
    const uint64_t mask = (uint64_t{2} << sub_bucket_half_bits_) - 1;
    const int octave = 63 - sub_bucket_half_bits_ - std::countl_zero(bits | mask);
    return (static_cast<size_t>(octave) << sub_bucket_half_bits_) + (bits >> octave);
  }
  int OctaveAt(size_t index) const;
  int64_t LowestAt(size_t index) const;
  int64_t HighestAt(size_t index) const;
  double MedianAt(size_t index) const;

  int digits_;
  int64_t highest_;
  int sub_bucket_half_bits_;
  std::vector<uint64_t> counts_;
  uint64_t count_ = 0;
  uint64_t clamped_ = 0;
};

}  // namespace martlet::measure
