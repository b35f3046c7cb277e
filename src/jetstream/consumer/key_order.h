// Which message of each key may be delivered next. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include <absl/container/btree_set.h>
#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include "jetstream/consumer/key_table.h"

namespace martlet::jetstream {

/// An unfinished message with a key is *out* or *held*. The oldest held message of a key that has
/// none out is *ready*.
///
/// Invariants: every busy key has a message that is out or ready.
class KeyOrder {
 public:
  struct Backlog {
    KeyHash key = kNoKey;
    size_t held = 0;
    uint64_t first_held = 0;
    uint64_t oldest = 0;  // its oldest unfinished message
  };

  const KeyTable& table() const { return table_; }
  /// With those that are ready.
  size_t held() const { return table_.size() - out_.size(); }
  size_t ready() const { return ready_.size(); }
  size_t busy_keys() const { return queues_.size(); }
  /// The oldest one; 0: there is none.
  uint64_t next_ready() const { return ready_.empty() ? 0 : *ready_.begin(); }
  bool IsBusy(KeyHash key) const { return queues_.contains(key); }
  bool IsOut(uint64_t sequence) const { return out_.contains(sequence); }
  bool IsHeld(uint64_t sequence) const {
    return !IsOut(sequence) && table_.Find(sequence) != kNoKey;
  }
  /// Of the key with the most held messages. It visits all busy keys.
  Backlog LargestBacklog() const;

  /// Both do nothing unless it is a key and the sequence is behind all others.
  void AddOut(uint64_t sequence, KeyHash key);
  void AddHeld(uint64_t sequence, KeyHash key);
  /// A ready message is out from now on.
  void Release(uint64_t sequence);
  /// Forgets a message in any state. Returns whether it had one.
  bool End(uint64_t sequence);

  /// For the simulator.
  [[gnu::cold]] void CheckInvariants() const;

 private:
  // Its held messages are `head` and those of `later` that the table still has.
  struct Queue {
    uint32_t out = 0;
    uint32_t held = 0;
    uint32_t listed = 0;  // sequences in `later`
    uint32_t read = 0;    // bytes of `later` that are used up
    uint64_t head = 0;
    uint64_t tail = 0;
    std::string later;  // the distance of each sequence from the one before, as varints
  };

  static void Push(Queue& queue, uint64_t sequence);
  void PopHead(Queue& queue) const;
  void DropEnded(Queue& queue) const;

  KeyTable table_;
  absl::flat_hash_map<KeyHash, Queue> queues_;
  absl::flat_hash_set<uint64_t> out_;
  absl::btree_set<uint64_t> ready_;
};

}  // namespace martlet::jetstream
