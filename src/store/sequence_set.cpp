#include "store/sequence_set.h"

#include <algorithm>
#include <utility>

#include "base/shrink.h"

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
  const bool is_full = size_ > 0 && chunks_.back().offsets.size() >= kChunkMax;
  if (size_ == 0 || is_full || sequence - chunks_.back().base > UINT32_MAX) {
    chunks_.emplace_back().base = sequence;
    if (is_full) chunks_.back().offsets.reserve(kChunkMax);
  }
  chunks_.back().offsets.push_back(static_cast<uint32_t>(sequence - chunks_.back().base));
  ++size_;
}

void SequenceSet::Insert(uint64_t sequence) {
  if (size_ == 0 || sequence > chunks_.back().last()) return Append(sequence);
  size_t at = ChunkFrom(sequence);
  if (sequence < chunks_[at].base) {
    if (at > head_ && chunks_[at - 1].offsets.size() < kChunkMax &&
        sequence - chunks_[at - 1].base <= UINT32_MAX) {
      --at;
    } else {
      chunks_.insert(chunks_.begin() + at, Chunk{sequence, {}});
    }
  }
  auto& offsets = chunks_[at].offsets;
  const auto offset = static_cast<uint32_t>(sequence - chunks_[at].base);
  offsets.insert(std::ranges::lower_bound(offsets, offset), offset);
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

void SequenceSet::Fold(const SequenceSpan& span) {
  Chunk* const begin = chunks_.begin() + ChunkFrom(span.first);
  Chunk* end = begin;
  for (; end != chunks_.end() && end->first() <= span.last(); ++end) {
    auto& offsets = end->offsets;
    const size_t from = end->IndexFrom(span.first);
    const size_t to = end->last() <= span.last() ? offsets.size() : end->IndexFrom(span.last() + 1);
    offsets.erase(offsets.begin() + from, offsets.begin() + to);
    offsets.shrink_to_fit();
    size_ -= to - from;
  }
  chunks_.erase(std::remove_if(begin, end, [](const Chunk& one) { return one.offsets.empty(); }),
                end);
  if (chunks_.size() < chunks_.capacity() / 4) chunks_.shrink_to_fit();

  if (folded_ == nullptr) folded_ = std::make_unique<Folded>();
  std::vector<SequenceSpan>& spans = folded_->spans;
  if (!spans.empty() && spans.back().first >= span.first) {
    const auto inside = std::ranges::lower_bound(spans, span.first, {}, &SequenceSpan::first);
    auto behind = inside;
    for (; behind != spans.end() && behind->first <= span.last(); ++behind)
      folded_->messages -= behind->messages;
    spans.erase(inside, behind);
  }
  // They are most of what a large log takes.
  if (spans.size() == spans.capacity()) spans.reserve(spans.size() + spans.size() / 4 + 1);
  const bool is_last = spans.empty() || spans.back().first < span.first;
  spans.insert(
      is_last ? spans.end() : std::ranges::lower_bound(spans, span.first, {}, &SequenceSpan::first),
      span);
  folded_->messages += span.messages;
}

void SequenceSet::Unfold(uint64_t base, std::span<const uint32_t> sequences) {
  std::vector<SequenceSpan>& spans = folded_->spans;
  const SequenceSpan* const span = SpanFrom(base);
  folded_->messages -= span->messages;
  spans.erase(spans.begin() + (span - spans.data()));
  if (spans.size() < spans.capacity() / 4) base::ShrinkToFit(spans);
  if (spans.empty()) folded_.reset();

  size_t at = ChunkFrom(base);
  if (at < chunks_.size() && chunks_[at].first() < base) {
    auto& offsets = chunks_[at].offsets;
    uint32_t* const middle = offsets.begin() + chunks_[at].IndexFrom(base);
    Chunk later = {chunks_[at].base, {middle, offsets.end()}};
    offsets.erase(middle, offsets.end());
    offsets.shrink_to_fit();
    chunks_.insert(chunks_.begin() + ++at, std::move(later));
  }
  size_ += sequences.size();
  chunks_.insert(chunks_.begin() + at, (sequences.size() + kChunkMax - 1) / kChunkMax,
                 Chunk{base, {}});
  for (; !sequences.empty(); ++at) {
    const size_t count = std::min(sequences.size(), kChunkMax);
    chunks_[at].offsets.assign(sequences.data(), sequences.data() + count);
    sequences = sequences.subspan(count);
  }
}

const SequenceSpan* SequenceSet::SpanFrom(uint64_t sequence) const {
  if (folded_ == nullptr || folded_->spans.back().last() < sequence) return nullptr;
  return &*std::ranges::lower_bound(folded_->spans, sequence, {}, &SequenceSpan::last);
}

uint64_t SequenceSet::LastUpTo(uint64_t up_to) const {
  const uint64_t listed = LastListedUpTo(up_to);
  if (folded_ == nullptr || listed > folded_->spans.back().first) return listed;
  const auto behind = std::ranges::upper_bound(folded_->spans, up_to, {}, &SequenceSpan::last);
  return behind == folded_->spans.begin() ? listed : std::max(listed, behind[-1].last());
}

uint64_t SequenceSet::CountFrom(uint64_t from) const {
  const SequenceSpan* const at = SpanFrom(from);
  if (at == nullptr) return CountListedFrom(from);
  const auto sum = [](const SequenceSpan* span, const SequenceSpan* behind) {
    uint64_t count = 0;
    for (; span != behind; ++span) count += span->messages;
    return count;
  };
  const SequenceSpan* const begin = folded_->spans.data();
  const SequenceSpan* const end = begin + folded_->spans.size();
  return CountListedFrom(from) +
         (at - begin < end - at ? folded_->messages - sum(begin, at) : sum(at, end));
}

uint64_t SequenceSet::LastListedUpTo(uint64_t up_to) const {
  if (size_ == 0 || up_to < chunks_[head_].first()) return 0;
  if (up_to >= chunks_.back().last()) return chunks_.back().last();
  const size_t at = ChunkFrom(up_to + 1);
  const size_t behind = chunks_[at].IndexFrom(up_to + 1);
  return behind == 0 ? chunks_[at - 1].last() : chunks_[at].base + chunks_[at].offsets[behind - 1];
}

uint64_t SequenceSet::CountListedFrom(uint64_t from) const {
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

uint64_t SequenceSet::ForEachFrom(uint64_t from, absl::FunctionRef<bool(uint64_t)> each) const {
  const SequenceSpan* const span = SpanFrom(from);
  const uint64_t end = span == nullptr ? UINT64_MAX : span->first;
  for (size_t at = ChunkFrom(from); at < chunks_.size() && chunks_[at].first() < end; ++at) {
    const Chunk& chunk = chunks_[at];
    for (size_t i = chunk.IndexFrom(from); i < chunk.offsets.size(); ++i) {
      if (chunk.base + chunk.offsets[i] > end) break;
      if (!each(chunk.base + chunk.offsets[i])) return 0;
    }
  }
  return span != nullptr && each(end) ? end : 0;
}

bool SequenceSet::Has(const SequenceSpan& span) const {
  const SequenceSpan* const first = SpanFrom(span.first);
  const bool begins = first != nullptr && first->first <= span.first
                          ? first->first == span.first
                          : LastListedUpTo(span.first) == span.first;
  return begins && LastUpTo(span.last()) == span.last() &&
         (span.length == 0 || CountFrom(span.first) - CountFrom(span.last() + 1) == span.messages);
}

void SequenceSet::List(uint64_t from, uint64_t end, std::vector<SequenceSpan>& out) const {
  const SequenceSpan* span = SpanFrom(from);
  const SequenceSpan* const behind = span == nullptr ? nullptr : &folded_->spans.back() + 1;
  const auto add_spans_below = [&](uint64_t bound) {
    for (; span != behind && span->first < bound; ++span) {
      if (span->first >= from) out.push_back(*span);
    }
  };
  for (size_t at = ChunkFrom(from); at < chunks_.size() && chunks_[at].first() < end; ++at) {
    const Chunk& chunk = chunks_[at];
    for (size_t i = chunk.IndexFrom(from); i < chunk.offsets.size(); ++i) {
      const uint64_t sequence = chunk.base + chunk.offsets[i];
      if (sequence >= end) break;
      add_spans_below(sequence);
      out.emplace_back() = {sequence, 0, 1};
    }
  }
  add_spans_below(end);
}

}  // namespace martlet::store
