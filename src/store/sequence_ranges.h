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
std::vector<SequenceRange> UnitedRanges(std::vector<SequenceRange> ranges);

/// The first and the last sequence of each, as records and notes have them.
std::vector<uint64_t> BoundsOf(std::span<const SequenceRange> ranges);

std::vector<SequenceRange> RangesOf(std::span<const uint64_t> bounds);

std::vector<SequenceRange> CommonRanges(std::span<const SequenceRange> one,
                                        std::span<const SequenceRange> other);

}  // namespace martlet::store
