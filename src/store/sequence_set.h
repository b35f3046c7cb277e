// The sequences of one subject. Pure.
#pragma once

#include <cstddef>
#include <cstdint>

#include <absl/container/inlined_vector.h>
#include <absl/functional/function_ref.h>

namespace martlet::store {

/// A sorted set that grows at its end and shrinks anywhere. Queries return 0 for "none".
///
/// Size: 56 bytes for up to four sequences, and about 4 bytes for each further one.
class SequenceSet {
 public:
  uint64_t size() const { return size_; }
  /// REQUIRES: it is not empty.
  uint64_t first() const { return chunks_[head_].first(); }
  uint64_t last() const { return chunks_.back().last(); }

  /// REQUIRES: it is above all others.
  void Append(uint64_t sequence);
  /// REQUIRES: it is in the set.
  void Erase(uint64_t sequence);

  uint64_t LastUpTo(uint64_t up_to) const;
  uint64_t CountFrom(uint64_t from) const;
  /// In order, until `each` returns false.
  void ForEachFrom(uint64_t from, absl::FunctionRef<bool(uint64_t)> each) const;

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

  /// The first chunk that reaches the sequence, or the end.
  size_t ChunkFrom(uint64_t sequence) const;

  absl::InlinedVector<Chunk, 1> chunks_;
  size_t head_ = 0;  // the chunks before it are empty: erasing each would move all others
  uint64_t size_ = 0;
};

}  // namespace martlet::store
