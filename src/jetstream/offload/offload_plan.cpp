#include "jetstream/offload/offload_plan.h"

#include <algorithm>
#include <utility>

namespace martlet::jetstream {

UploadLimits UploadLimits::Of(size_t block_bytes, size_t listed, size_t memory_bytes,
                              size_t objects_max) {
  constexpr size_t kBlocksInObject = 16;
  const size_t most = std::clamp(memory_bytes, block_bytes, kBlocksInObject * block_bytes);
  return {std::min((4 + listed) * block_bytes / 256, most - block_bytes / 2), most,
          std::clamp<size_t>(memory_bytes / most, 1, objects_max)};
}

std::vector<UploadRange> PlanUploads(const store::LogBlocks& blocks, uint64_t up_to,
                                     const UploadLimits& limits,
                                     absl::FunctionRef<bool(uint64_t sequence)> is_old) {
  std::vector<UploadRange> ranges;
  bool is_open = false;
  uint64_t bytes = 0;
  for (size_t at = blocks.BlockOf(up_to + 1); at < blocks.size(); ++at) {
    const store::LogBlock& block = blocks[at];
    const uint64_t last = block.Previous(UINT64_MAX);
    if (last <= up_to) continue;
    bytes += block.live_bytes * block.CountFrom(up_to + 1) / block.messages;
    // A few messages must not keep a full block whose others are uploaded.
    const bool frees_block = block.Next(0) <= up_to && at + 1 < blocks.size();
    if (bytes < limits.least_bytes && !frees_block) continue;
    if (!is_old(last)) break;
    if (!is_open) ranges.push_back({up_to + 1, 0});
    ranges.back().last = up_to = last;
    is_open = bytes + blocks.BlockBytes() <= limits.most_bytes;
    if (is_open) continue;
    bytes = 0;
    if (ranges.size() == limits.objects) break;
  }
  return ranges;
}

uint64_t MessagesLeft(const store::LogBlocks& blocks, const OffloadObject& object) {
  uint64_t messages = 0;
  for (size_t at = blocks.BlockOf(object.first);
       at < blocks.size() && blocks[at].first <= object.last; ++at)
    messages += blocks[at].CountFrom(object.first) - blocks[at].CountFrom(object.last + 1);
  return messages;
}

std::vector<store::SequenceRange> RangesLeft(const store::LogBlocks& blocks,
                                             const OffloadObject& object) {
  std::vector<store::SequenceRange> ranges;
  for (uint64_t at = object.first; (at = blocks.Next(at)) != 0 && at <= object.last; ++at)
    store::ExtendRanges(at, ranges);
  return ranges;
}

bool HasStubsOf(const store::LogBlocks& blocks, const OffloadObject& object) {
  for (size_t at = blocks.BlockOf(object.first);
       at < blocks.size() && blocks[at].first <= object.last; ++at) {
    if (blocks[at].has_stubs && blocks[at].first >= object.first) return true;
  }
  return blocks.doomed() + blocks.retired() > 0;
}

namespace {

// The first file that is needed for the lost sequence `from`, where `object` is the next one.
RebuiltBlock BlockToRebuild(const store::LogBlocks& blocks, const OffloadState& state,
                            uint64_t from, const OffloadObject& object) {
  const size_t at = blocks.BlockOf(from);
  const store::LogBlock* const block =
      !blocks.empty() && blocks[at].first <= from ? &blocks[at] : nullptr;
  const size_t behind = block == nullptr ? 0 : at + 1;
  const uint64_t end = behind < blocks.size() ? blocks[behind].first - 1 : UINT64_MAX;
  if (block == nullptr) return {from, std::min(object.last, end)};
  const uint64_t last_intact = block->Previous(UINT64_MAX);
  const OffloadObject* const of_last = state.Find(last_intact);
  const bool is_in_block =
      from < last_intact || (of_last != nullptr && block->damaged && from <= of_last->last);
  if (!is_in_block) return {from, std::min(object.last, end)};
  // A block with bodies that the bucket lacks cannot be replaced.
  if (of_last == nullptr || last_intact > state.saved_up_to()) return {0, last_intact};
  return {block->first, std::min(of_last->last, end),
          RangesLeft(blocks, {block->first, last_intact})};
}

}  // namespace

std::vector<RebuiltBlock> PlanRebuild(const store::LogBlocks& blocks, const OffloadState& state,
                                      const std::vector<store::SequenceRange>& lost) {
  const std::vector<OffloadObject>& objects = state.objects();
  std::vector<RebuiltBlock> plan;
  uint64_t from = 0;
  for (const store::SequenceRange& range : lost) {
    for (from = std::max(from, range.first); from <= range.last;) {
      const auto object = std::ranges::lower_bound(objects, from, {}, &OffloadObject::last);
      if (object == objects.end() || object->first > range.last) break;
      RebuiltBlock block = BlockToRebuild(blocks, state, from, *object);
      from = block.last + 1;
      if (block.first == 0 || block.last < state.folder().first_sequence) continue;
      block.lost =
          store::CommonRanges(lost, std::vector{store::SequenceRange{block.first, block.last}});
      plan.push_back(std::move(block));
    }
  }
  return plan;
}

std::vector<store::SequenceRange> UnexplainedGaps(const store::LogBlocks& blocks,
                                                  const OffloadState& state) {
  std::vector<store::SequenceRange> gaps;
  for (const OffloadObject& object : state.objects()) {
    uint64_t from = std::max(object.first, state.folder().first_sequence);
    const uint64_t expected = std::min(object.recorded_messages(), object.last + 1 - from);
    // A removed message that has returned can make up for a lost one.
    if (from > object.last || (object.removals_id == 0 && MessagesLeft(blocks, object) >= expected))
      continue;
    for (const store::SequenceRange& left : RangesLeft(blocks, object)) {
      if (left.first > from) gaps.push_back({from, left.first - 1});
      from = std::max(from, left.last + 1);
    }
    if (from <= object.last) gaps.push_back({from, object.last});
  }
  return gaps;
}

std::vector<store::SequenceRange> RangesWithRemoved(const store::LogBlocks& blocks,
                                                    const OffloadState& state) {
  std::vector<store::SequenceRange> ranges;
  const uint64_t first = blocks.Next(0);
  for (const OffloadObject& object : state.objects()) {
    const bool has_purged = first != 0 && first < state.folder().first_sequence &&
                            object.first <= state.folder().first_sequence;
    if (has_purged || MessagesLeft(blocks, object) > object.recorded_messages())
      ranges.push_back({object.first, object.last});
  }
  return ranges;
}

}  // namespace martlet::jetstream
