#include "store/sequence_set.h"

#include <algorithm>

namespace martlet::store {

size_t SequenceSet::Chunk::IndexFrom(uint64_t sequence) const {
  if (sequence <= first()) return 0;
  return static_cast<size_t>(std::lower_bound(offsets.begin(), offsets.end(), sequence - base) -
                             offsets.begin());
}

size_t SequenceSet::ChunkFrom(uint64_t sequence) const {
  if (head_ == chunks_.size() || sequence <= chunks_[head_].last()) return head_;
  const auto* const found =
      std::partition_point(chunks_.begin() + head_, chunks_.end(),
                           [&](const Chunk& chunk) { return chunk.last() < sequence; });
  return static_cast<size_t>(found - chunks_.begin());
}

void SequenceSet::Append(uint64_t sequence) {
  const bool is_full = size_ > 0 && chunks_.back().offsets.size() == kChunkMax;
  if (size_ == 0 || is_full || sequence - chunks_.back().base > UINT32_MAX) {
    chunks_.emplace_back().base = sequence;
    if (is_full) chunks_.back().offsets.reserve(kChunkMax);
  }
  chunks_.back().offsets.push_back(static_cast<uint32_t>(sequence - chunks_.back().base));
  ++size_;
}

void SequenceSet::Erase(uint64_t sequence) {
  const size_t at = ChunkFrom(sequence);
  auto& offsets = chunks_[at].offsets;
  uint32_t* const place = offsets.data() + chunks_[at].IndexFrom(sequence);
  std::copy(place + 1, offsets.data() + offsets.size(), place);
  offsets.pop_back();
  --size_;
  if (!offsets.empty()) {
    if (at != head_ && offsets.size() < offsets.capacity() / 4) offsets.shrink_to_fit();
    return;
  }
  if (at != head_) {
    chunks_.erase(chunks_.begin() + at);
    return;
  }
  offsets.clear();  // frees the memory, unlike that of a std::vector
  ++head_;
  if (2 * head_ < chunks_.size()) return;
  chunks_.erase(chunks_.begin(), chunks_.begin() + head_);
  head_ = 0;
  if (chunks_.size() < chunks_.capacity() / 4) chunks_.shrink_to_fit();
}

uint64_t SequenceSet::LastUpTo(uint64_t up_to) const {
  if (size_ == 0 || up_to < first()) return 0;
  if (up_to >= last()) return last();
  const size_t at = ChunkFrom(up_to + 1);
  const size_t behind = chunks_[at].IndexFrom(up_to + 1);
  return behind == 0 ? chunks_[at - 1].last() : chunks_[at].base + chunks_[at].offsets[behind - 1];
}

uint64_t SequenceSet::CountFrom(uint64_t from) const {
  const size_t at = ChunkFrom(from);
  if (at == chunks_.size()) return 0;
  const auto sum = [&](size_t begin, size_t end) {
    uint64_t count = 0;
    for (; begin < end; ++begin) count += chunks_[begin].offsets.size();
    return count;
  };
  const bool near_head = at - head_ < chunks_.size() - at;
  return (near_head ? size_ - sum(head_, at) : sum(at, chunks_.size())) -
         chunks_[at].IndexFrom(from);
}

void SequenceSet::ForEachFrom(uint64_t from, absl::FunctionRef<bool(uint64_t)> each) const {
  for (size_t at = ChunkFrom(from); at < chunks_.size(); ++at) {
    const Chunk& chunk = chunks_[at];
    for (size_t i = chunk.IndexFrom(from); i < chunk.offsets.size(); ++i) {
      if (!each(chunk.base + chunk.offsets[i])) return;
    }
  }
}

}  // namespace martlet::store
