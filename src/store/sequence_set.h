// The sequences of one subject. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include <absl/container/inlined_vector.h>
#include <absl/functional/function_ref.h>

namespace martlet::store {

/// Sequences of which only the ends are known. In a set it has two or more.
struct SequenceSpan {
  uint64_t first = 0;
  uint32_t length = 0;
  uint32_t messages = 0;

  uint64_t last() const { return first + length; }
  friend bool operator==(const SequenceSpan&, const SequenceSpan&) = default;
};

/// A sorted set that mostly grows at its end, and shrinks anywhere. Queries return 0 for "none".
/// Parts of it can be folded into spans. A query is exact unless its bound divides a span.
///
/// Size: 64 bytes for up to four sequences, about 4 bytes for each further one, and 16 for a span.
class SequenceSet {
 public:
  uint64_t size() const { return size_ + (folded_ == nullptr ? 0 : folded_->messages); }
  /// REQUIRES: it is not empty.
  uint64_t first() const {
    return std::min(size_ == 0 ? UINT64_MAX : chunks_[head_].first(),
                    folded_ == nullptr ? UINT64_MAX : folded_->spans.front().first);
  }
  uint64_t last() const {
    return std::max(size_ == 0 ? 0 : chunks_.back().last(),
                    folded_ == nullptr ? 0 : folded_->spans.back().last());
  }

  /// REQUIRES: it is above all others.
  void Append(uint64_t sequence);
  /// REQUIRES: it is not in the set, and in the range of no span.
  void Insert(uint64_t sequence);
  /// REQUIRES: it is in the set, and in no span.
  void Erase(uint64_t sequence);

  /// Puts a span in the place of the sequences and spans in its range, if there are any.
  void Fold(const SequenceSpan& span);
  /// Replaces SpanFrom(base) by these sequences, which are relative to `base`.
  void Unfold(uint64_t base, std::span<const uint32_t> sequences);
  /// The first span that reaches the sequence, or null.
  const SequenceSpan* SpanFrom(uint64_t sequence) const;

  uint64_t LastUpTo(uint64_t up_to) const;
  /// A divided span counts whole.
  uint64_t CountFrom(uint64_t from) const;
  /// In order, until `each` returns false. It also stops after the first sequence of a span, and
  /// then returns that.
  uint64_t ForEachFrom(uint64_t from, absl::FunctionRef<bool(uint64_t)> each) const;
  /// Whether the span certainly tells the ends and the number of those in its range.
  bool Has(const SequenceSpan& span) const;
  /// Appends the sequences and spans that begin in the range, in order.
  void List(uint64_t from, uint64_t end, std::vector<SequenceSpan>& out) const;

 private:
  static constexpr size_t kChunkMax = 256;

  struct Chunk {
    uint64_t base = 0;
    absl::InlinedVector<uint32_t, 4> offsets;

    uint64_t first() const { return base + offsets.front(); }
    uint64_t last() const { return base + offsets.back(); }
    /// REQUIRES: sequence <= last().
    size_t IndexFrom(uint64_t sequence) const;
  };

  struct Folded {
    std::vector<SequenceSpan> spans;  // in order; never empty
    uint64_t messages = 0;
  };

  /// The first chunk that reaches the sequence, or the end.
  size_t ChunkFrom(uint64_t sequence) const;
  uint64_t LastListedUpTo(uint64_t up_to) const;
  uint64_t CountListedFrom(uint64_t from) const;

  absl::InlinedVector<Chunk, 1> chunks_;
  size_t head_ = 0;    // the chunks before it are empty: erasing each would move all others
  uint64_t size_ = 0;  // in the chunks
  std::unique_ptr<Folded> folded_;
};

}  // namespace martlet::store
