// The messages that a consumer has delivered, and their acknowledgements.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include <absl/container/btree_map.h>
#include <absl/container/btree_set.h>

#include "jetstream/consumer/key_order.h"

namespace martlet::jetstream {

/// A place in the stream and the number of deliveries up to it.
struct SequencePair {
  uint64_t consumer = 0;
  uint64_t stream = 0;
  friend bool operator==(const SequencePair&, const SequencePair&) = default;
};

/// Messages are named by their stream sequences. Pure.
///
/// Source: docs/internals/spec/jetstream-consumers.md section 5.
class AckState {
 public:
  struct Pending {
    uint64_t delivery = 0;  // the number of its first one
    int64_t time_ns = 0;    // of the last one; moved if a client asks for more time
  };
  using PendingMap = absl::btree_map<uint64_t, Pending>;
  using RedeliveryMap = absl::btree_map<uint64_t, uint64_t>;

  /// Nothing was delivered; the next message is the one behind `floor`.
  void Start(uint64_t floor) {
    *this = {};
    delivered_.stream = floor_.stream = floor;
  }

  const SequencePair& delivered() const { return delivered_; }
  const SequencePair& floor() const { return floor_; }
  const PendingMap& pending() const { return pending_; }
  /// Messages that were delivered again, or given up.
  size_t redelivered() const { return redelivered_.size(); }
  bool IsPending(uint64_t sequence) const { return pending_.contains(sequence); }
  bool WasRedelivered(uint64_t sequence) const { return redelivered_.contains(sequence); }
  /// How often it was delivered again.
  uint64_t Redeliveries(uint64_t sequence) const;

  /// Until the next Start() or Restore(), first deliveries may come in any order, and the floor
  /// stays below all messages of `keys`. That is borrowed, and may be null.
  void AllowAnyOrder(const KeyOrder* keys);
  /// Messages that wait for their keys, and those of them that may be delivered.
  size_t held() const { return keys_ == nullptr ? 0 : keys_->held(); }
  size_t ready() const { return keys_ == nullptr ? 0 : keys_->ready(); }
  /// Something else has changed that is stored about the message. REQUIRES: AllowAnyOrder().
  void OnOtherChange(uint64_t sequence);
  /// Waits again for a message that was given up. REQUIRES: AllowAnyOrder().
  void Revive(uint64_t sequence, uint64_t delivery, int64_t now_ns);

  /// Records a delivery and returns its number. Without `awaits_ack` it counts as acknowledged.
  uint64_t Deliver(uint64_t sequence, int64_t now_ns, bool awaits_ack);

  /// Returns whether it was pending.
  bool Ack(uint64_t sequence);
  /// Acknowledges the message and all before it. Returns those that were pending, except the
  /// message itself. Sets `changed` to false if the floor has already reached it.
  std::vector<uint64_t> AckAll(uint64_t sequence, uint64_t delivery, bool& changed);
  /// The message waits for its acknowledgement from `time_ns` on.
  void Postpone(uint64_t sequence, int64_t time_ns);
  /// Stops delivering the message, although it was not acknowledged.
  void GiveUp(uint64_t sequence);
  /// The message has gone from the stream.
  void Forget(uint64_t sequence);
  /// All below a sequence have gone. `last` is the last of the stream.
  void ForgetBelow(uint64_t sequence);

  // Messages to be delivered again, in order.
  bool has_again() const { return !again_.empty(); }
  size_t again() const { return again_.size(); }
  uint64_t next_again() const { return again_.begin()->second; }
  bool IsAgain(uint64_t sequence) const { return tickets_.contains(sequence); }
  std::vector<uint64_t> ListAgain() const;
  void Again(uint64_t sequence);
  void NotAgain(uint64_t sequence);
  /// Counts another delivery of the message.
  void CountAgain(uint64_t sequence) {
    ++redelivered_[sequence];
    NoteChanged(sequence);
  }

  /// For consumers that are restored.
  void Restore(SequencePair delivered, SequencePair floor, PendingMap pending,
               RedeliveryMap redelivered);
  const RedeliveryMap& redeliveries() const { return redelivered_; }

  /// The messages whose entries in pending() or redeliveries() have changed since TrackChanges(),
  /// with repetitions. Nothing: they are not tracked, or are so many that the whole state is
  /// shorter.
  const std::optional<std::vector<uint64_t>>& changed() const { return changed_; }
  void TrackChanges(bool on) {
    changed_ = on ? std::optional(std::vector<uint64_t>()) : std::nullopt;
  }

  /// For the simulator.
  [[gnu::cold]] void CheckInvariants() const;

 private:
  void MoveFloor(uint64_t sequence, uint64_t delivery);
  void FindFloor();
  void ErasePending(PendingMap::iterator pending);
  void NoteChanged(uint64_t sequence);

  SequencePair delivered_;
  SequencePair floor_;
  PendingMap pending_;
  RedeliveryMap redelivered_;
  // The queue of redeliveries: sequences by a rising ticket, and the reverse.
  absl::btree_map<uint64_t, uint64_t> again_;
  absl::btree_map<uint64_t, uint64_t> tickets_;
  std::optional<std::vector<uint64_t>> changed_;
  // See AllowAnyOrder().
  std::unique_ptr<absl::btree_multiset<uint64_t>> first_deliveries_;  // of the pending messages
  const KeyOrder* keys_ = nullptr;
};

}  // namespace martlet::jetstream
