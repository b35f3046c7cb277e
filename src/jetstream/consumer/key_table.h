// The keys of a consumer's unfinished messages. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>

#include "base/check.h"

namespace martlet::jetstream {

/// The hash of the text by which messages are ordered. It is stored.
using KeyHash = uint32_t;
inline constexpr KeyHash kNoKey = 0;

/// Maps sequences to keys, in at most 14 bytes for each. A leader has two of these, its own and its
/// replica's, and a B-tree would take up to 34.
class KeyTable {
 public:
  size_t size() const { return rows_.size() - erased_; }
  /// The lowest sequence; 0: there is none.
  uint64_t first() const { return rows_.empty() ? 0 : rows_.front().sequence(); }

  KeyHash Find(uint64_t sequence) const {
    const size_t at = PlaceOf(sequence);
    return at == rows_.size() ? kNoKey : rows_[at].key;
  }
  /// Returns false, and does nothing, unless it is a key and the sequence is behind all others.
  bool Append(uint64_t sequence, KeyHash key) {
    if (key == kNoKey || sequence <= (rows_.empty() ? 0 : rows_.back().sequence())) return false;
    rows_.push_back({static_cast<uint32_t>(sequence >> 32U), static_cast<uint32_t>(sequence), key});
    return true;
  }
  /// Returns the key that it had.
  KeyHash Erase(uint64_t sequence) {
    const size_t at = PlaceOf(sequence);
    if (at == rows_.size() || rows_[at].key == kNoKey) return kNoKey;
    const KeyHash key = rows_[at].key;
    rows_[at].key = kNoKey;
    ++erased_;
    Compact();
    return key;
  }
  /// Calls `visit(sequence, key)` in the order of the sequences.
  template <class Visit>
  void ForEach(Visit&& visit) const {
    for (const Row& row : rows_) {
      if (row.key != kNoKey) visit(row.sequence(), row.key);
    }
  }

 private:
  // The sequence is in halves, or the row would be padded to 16 bytes.
  struct Row {
    uint32_t high;
    uint32_t low;
    KeyHash key;  // kNoKey: it is erased

    uint64_t sequence() const { return uint64_t{high} << 32U | low; }
  };

  size_t PlaceOf(uint64_t sequence) const {
    const auto found = std::partition_point(
        rows_.begin(), rows_.end(), [&](const Row& row) { return row.sequence() < sequence; });
    return found != rows_.end() && found->sequence() == sequence
               ? static_cast<size_t>(found - rows_.begin())
               : rows_.size();
  }
  // On average an erasure moves eight rows.
  void Compact() {
    constexpr size_t kRowsPerErased = 8;
    for (; !rows_.empty() && rows_.front().key == kNoKey; --erased_) rows_.pop_front();
    for (; !rows_.empty() && rows_.back().key == kNoKey; --erased_) rows_.pop_back();
    if (erased_ * kRowsPerErased <= rows_.size()) return;
    const size_t removed = std::erase_if(rows_, [](const Row& row) { return row.key == kNoKey; });
    CHECK(removed == erased_);
    erased_ = 0;
  }

  std::deque<Row> rows_;  // neither the first nor the last is erased
  size_t erased_ = 0;
};

}  // namespace martlet::jetstream
