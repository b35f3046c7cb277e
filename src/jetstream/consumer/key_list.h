// The rows of a KeyTable as they are stored. Pure.
//
// A row is twice the distance from the sequence before, plus 1 if a key follows; otherwise it has
// the key of the row before. So a message behind a stuck one takes about two bytes, in checkpoints
// as in entries. Numbers have five bits in each character, the lowest first, as '0' to 'O' for the
// last and as '_' to '~' for the others: JSON needs no escape for these.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "jetstream/consumer/key_table.h"

namespace martlet::jetstream {

class KeyListWriter {
 public:
  explicit KeyListWriter(std::string& list) : list_(list) {}

  /// REQUIRES: the sequences rise.
  void operator()(uint64_t sequence, KeyHash key) {
    Append((sequence - sequence_) << 1U | (key != key_ ? 1U : 0U));
    if (key != key_) Append(key);
    sequence_ = sequence;
    key_ = key;
  }

 private:
  void Append(uint64_t number) {
    for (; number >= 32; number >>= 5U) list_ += static_cast<char>('_' + number % 32);
    list_ += static_cast<char>('0' + number);
  }

  std::string& list_;
  uint64_t sequence_ = 0;
  KeyHash key_ = kNoKey;
};

/// The list is not trusted.
class KeyListReader {
 public:
  explicit KeyListReader(std::string_view list) : rest_(list) {}

  /// Moves to the next row. False: there is none, or it is malformed.
  bool Next() {
    uint64_t head = 0;
    uint64_t key = key_;
    if (rest_.empty()) return false;
    is_valid_ = is_valid_ && Take(head) && ((head & 1U) == 0 || Take(key)) && key != kNoKey &&
                key <= UINT32_MAX && sequence_ + (head >> 1U) > sequence_;
    sequence_ += head >> 1U;
    key_ = static_cast<KeyHash>(key);
    return is_valid_;
  }
  uint64_t sequence() const { return sequence_; }
  KeyHash key() const { return key_; }
  /// So far.
  bool is_valid() const { return is_valid_; }

 private:
  bool Take(uint64_t& number) {
    number = 0;
    for (unsigned shift = 0; shift < 64 && !rest_.empty(); shift += 5) {
      const char c = rest_.front();
      rest_.remove_prefix(1);
      const bool is_last = c >= '0' && c <= 'O';
      if (!is_last && (c < '_' || c > '~')) return false;
      number |= static_cast<uint64_t>(c - (is_last ? '0' : '_')) << shift;
      if (is_last) return true;
    }
    return false;
  }

  std::string_view rest_;
  uint64_t sequence_ = 0;
  KeyHash key_ = kNoKey;
  bool is_valid_ = true;
};

/// Calls `visit(sequence, key)` for each row. False: it has stopped at a malformed one.
template <class Visit>
bool ReadKeyList(std::string_view list, Visit&& visit) {
  KeyListReader rows(list);
  while (rows.Next()) visit(rows.sequence(), rows.key());
  return rows.is_valid();
}

}  // namespace martlet::jetstream
