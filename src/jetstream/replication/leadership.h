// The Stream of a replica that leads, and the entries that it makes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "jetstream/replication/entry.h"
#include "jetstream/replication/replica_part.h"
#include "jetstream/work_list.h"

namespace martlet::jetstream {

class Consumer;

/// All that one turn of the Stream changes becomes one entry:
///
///   messages, acks, deliveries --> operations --> entry --> majority --> answers and deliveries
///
/// The turn waits for that entry, and input that arrives meanwhile makes the next one. So a Stream
/// decides as it does on a single server, with all earlier decisions in its log. A leader that is
/// deposed during the wait drops its answers, because the outcome is unknown, and rolls back.
///
/// Ownership: its replica's.
class Leadership : private ReplicaPart {
 public:
  using ReplicaPart::ReplicaPart;

  static constexpr size_t kEntryBytes = size_t{4} << 20;

  /// In which its Stream runs; 0: it does not.
  uint64_t term() const { return leading_term_; }
  int64_t since_ns() const { return leads_since_ns_; }
  /// Whether its Stream may go on.
  bool Holds() const;
  /// Another member has taken over while its turn waits for the disk, and gets all messages too.
  bool is_replaced() const;
  /// In this turn, and among others.
  bool is_newly_elected() const { return is_newly_elected_; }
  /// Whether the log has changes that no committed entry has.
  bool is_uncommitted() const { return is_uncommitted_; }
  /// Whether the turn should commit before it takes more input.
  bool is_full() const { return entry_.size() > kEntryBytes; }
  /// See Assignment::awaits_copies.
  bool awaits_copies() const;
  bool has_work();
  /// Whether positions of consumers wait for a later entry, and until when.
  bool has_lazy_consumers() { return !lazy_.empty(); }
  uint64_t due() const { return lazy_at_; }

  void BeginTurn() { is_newly_elected_ = false; }
  void TryToBegin();
  void OnAssignment() { follows_config_ = true; }
  void FollowConfig();
  /// Afterwards the outbox has only what may be sent.
  void Commit();
  /// Its entry is applied.
  void OnCommitted() { is_uncommitted_ = false; }
  void Resign();
  /// Without undoing anything.
  void StopStream();
  /// Ends the Stream of the strand, and tells its consumers' clients to ask again.
  static void Unload(Strand& strand);

  // From its Stream.
  void OnOperation(const Operation& operation);
  void OnConsumerDeleted(std::string_view name);

 private:
  void AcceptLoss();
  void RecallRemovedIds();
  void RestoreDurables();
  void AddConsumers();
  bool Replicate();
  bool Confirm();

  uint64_t leading_term_ = 0;
  int64_t leads_since_ns_ = 0;
  bool is_newly_elected_ = false;
  uint64_t config_version_ = 0;  // of its Stream
  bool follows_config_ = false;  // the assignment may have a newer one
  size_t voters_needed_ = 0;
  EntryWriter entry_;
  bool is_uncommitted_ = false;
  WorkList<Consumer> lazy_;  // changed, and nobody waits for that
  uint64_t lazy_at_ = kNotDue;
};

}  // namespace martlet::jetstream
