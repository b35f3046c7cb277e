// Whether a replica is damaged, and whether a peer can repair it.
#pragma once

#include <cstdint>
#include <string>

#include "jetstream/replication/replica_part.h"

namespace martlet::jetstream {

/// Ownership: its replica's.
class ReplicaDamage : private ReplicaPart {
 public:
  using ReplicaPart::ReplicaPart;

  /// Before this entry the files may hold later removals, so the totals need not match.
  uint64_t trusted_from() const { return trusted_from_; }
  void set_trusted_from(uint64_t index) { trusted_from_ = index; }
  /// No sound member could be elected, so this one may lead with what it has.
  bool accepts_loss() const { return accepts_loss_; }

  void CheckTotals();
  void Note(const std::string& what);
  /// Returns false if no other member can help, and the message must be given up.
  bool Repairs(uint64_t sequence);
  /// The same if the log has had to guess the subjects of lost messages. Nothing that was decided
  /// since may reach the other replicas.
  bool RepairsGuesses();

  void OnGroupOpened();
  void OnOtherLeader();
  void OnNoOtherLeader(uint64_t since);
  void OnLeadershipEnded() { accepts_loss_ = false; }

 private:
  uint64_t trusted_from_ = 0;
  uint64_t damaged_since_ = 0;
  bool accepts_loss_ = false;
};

}  // namespace martlet::jetstream
