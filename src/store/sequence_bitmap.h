// Which sequences of a block have a message. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace martlet::store {

/// A bitmap in which equal neighbouring words are stored once. Sequences are relative to the block.
///
/// Size: 48 bytes without gaps, and at most 16 for 64 sequences.
struct SequenceBitmap {
  static constexpr uint64_t kWordBits = 64;

  struct Run {
    uint32_t begin = 0;  // in words
    uint32_t end = 0;
    uint64_t bits = 0;  // never 0
  };

  std::vector<Run> runs;  // in order

  /// REQUIRES: it is above all others.
  void Append(uint32_t sequence);
  /// REQUIRES: it is there, and nothing is appended afterwards.
  void Erase(uint32_t sequence);
  bool Has(uint64_t sequence) const;
  std::optional<uint64_t> Next(uint64_t from) const;
  std::optional<uint64_t> Previous(uint64_t up_to) const;
  uint64_t CountFrom(uint64_t from) const;
};

}  // namespace martlet::store
