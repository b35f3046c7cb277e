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
