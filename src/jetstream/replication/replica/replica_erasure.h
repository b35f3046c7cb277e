// Takes erased messages out of all files of a replica, and tells the leader when they are gone.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "jetstream/replication/replica/replica_part.h"
#include "jetstream/shared/notes.h"

namespace martlet::jetstream {

/// An erasure is known by the index of its entry. The store rewrites the message's block when it
/// applies that entry, but the Raft log still has the entry that has brought the message. So each
/// replica goes on by itself: it saves a checkpoint, and then has the Raft log drained.
///
/// Only ReplicaRecord::erased_index is stored. A replica that starts, or gets another one with a
/// copy, does those steps again.
///
/// Ownership: its replica's.
class ReplicaErasure : private ReplicaPart {
 public:
  using ReplicaPart::ReplicaPart;

  void OnGroupOpened();
  /// An entry with an erasure was applied.
  void OnApplied();
  /// After the files have been kept.
  void Work();
  /// Whether Work() can go on after a change of the group.
  bool has_news() const;
  void OnNote(ServerId from, const note::Erasure& note);

  // For a leader.

  void OnLeading() { proposed_ = 0; }
  /// Its next entry has an erasure.
  void OnProposed();
  /// The entry of the last erasure, committed or not; 0: there is none.
  uint64_t latest() const;
  /// The name of a server that has yet to do the erasures up to that entry, or nothing. The caller
  /// repeats this while it waits, because notes can be lost.
  std::optional<std::string> AwaitedServer(uint64_t index);

 private:
  // What the drain that is under way will have achieved.
  struct Drain {
    uint64_t index = 0;
    uint64_t last_sequence = 0;
  };

  bool CanSave() const;
  bool IsOutOfService() const;
  void Finish(uint64_t index);
  void Answer();
  /// The other servers that are online, and have not answered for that entry.
  std::vector<ServerId> Unconfirmed(uint64_t index) const;
  void Ask(const std::vector<ServerId>& servers, uint64_t index);

  uint64_t done_ = 0;              // the erasures up to this entry
  uint64_t drained_sequence_ = 0;  // the Raft log has no message up to this one
  std::optional<Drain> drain_;
  ServerId asker_ = 0;  // 0: nobody waits for an answer
  uint64_t asked_ = 0;
  // Of a leader.
  uint64_t proposed_ = 0;
  uint64_t asks_at_ = 0;
  std::vector<std::pair<ServerId, uint64_t>> confirmed_;  // the highest answer of each
};

}  // namespace martlet::jetstream
