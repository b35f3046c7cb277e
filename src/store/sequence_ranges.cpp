#include "store/sequence_ranges.h"

namespace martlet::store {

std::vector<SequenceRange> UnitedRanges(std::vector<SequenceRange> ranges) {
  std::ranges::sort(ranges, {}, &SequenceRange::first);
  std::vector<SequenceRange> united;
  for (const SequenceRange& range : ranges) {
    if (united.empty() || range.first > united.back().last) united.push_back(range);
    united.back().last = std::max(united.back().last, range.last);
  }
  return united;
}

std::vector<uint64_t> BoundsOf(std::span<const SequenceRange> ranges) {
  std::vector<uint64_t> bounds;
  for (const auto [first, last] : ranges) bounds.insert(bounds.end(), {first, last});
  return bounds;
}

std::vector<SequenceRange> RangesOf(std::span<const uint64_t> bounds) {
  std::vector<SequenceRange> ranges;
  for (; bounds.size() >= 2; bounds = bounds.subspan(2)) ranges.push_back({bounds[0], bounds[1]});
  return ranges;
}

std::vector<SequenceRange> CommonRanges(std::span<const SequenceRange> one,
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
