// Sets of sequences, as ascending ranges that do not overlap. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <vector>

namespace martlet::store {

struct SequenceRange {
  uint64_t first = 0;
  uint64_t last = 0;
  friend bool operator==(const SequenceRange&, const SequenceRange&) = default;
};

inline bool RangesHave(std::span<const SequenceRange> ranges, uint64_t sequence) {
  const auto found = std::ranges::lower_bound(ranges, sequence, {}, &SequenceRange::last);
  return found != ranges.end() && found->first <= sequence;
}

/// REQUIRES: the sequence is behind all of them.
inline void ExtendRanges(uint64_t sequence, std::vector<SequenceRange>& ranges) {
  if (ranges.empty() || ranges.back().last + 1 != sequence) ranges.push_back({sequence, sequence});
  ranges.back().last = sequence;
}

/// Makes such a set of ranges in any order, which may overlap.
inline std::vector<SequenceRange> UnitedRanges(std::vector<SequenceRange> ranges) {
  std::ranges::sort(ranges, {}, &SequenceRange::first);
  std::vector<SequenceRange> united;
  for (const SequenceRange& range : ranges) {
    if (united.empty() || range.first > united.back().last) united.push_back(range);
    united.back().last = std::max(united.back().last, range.last);
  }
  return united;
}

/// The first and the last sequence of each, as records and notes have them.
inline std::vector<uint64_t> BoundsOf(std::span<const SequenceRange> ranges) {
  std::vector<uint64_t> bounds;
  for (const auto [first, last] : ranges) bounds.insert(bounds.end(), {first, last});
  return bounds;
}

inline std::vector<SequenceRange> RangesOf(std::span<const uint64_t> bounds) {
  std::vector<SequenceRange> ranges;
  for (; bounds.size() >= 2; bounds = bounds.subspan(2)) ranges.push_back({bounds[0], bounds[1]});
  return ranges;
}

inline std::vector<SequenceRange> CommonRanges(std::span<const SequenceRange> one,
                                               std::span<const SequenceRange> other) {
  std::vector<SequenceRange> common;
  while (!one.empty() && !other.empty()) {
    const SequenceRange both = {std::max(one[0].first, other[0].first),
                                std::min(one[0].last, other[0].last)};
    if (both.first <= both.last) common.push_back(both);
    auto& ended = one[0].last < other[0].last ? one : other;
    ended = ended.subspan(1);
  }
  return common;
}

}  // namespace martlet::store
