// Whether a replica is damaged, how it is repaired, and what is given up.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "jetstream/replication/replica/piece_sender.h"
#include "jetstream/replication/replica/replica_part.h"
#include "jetstream/replication/replica/replica_repair.h"
#include "jetstream/replication/replica/replica_store.h"

namespace martlet::jetstream {

/// A damaged replica copies a sound leader. If there is none, one of them is elected to repair
/// itself.
///
/// Ownership: its replica's.
class ReplicaDamage : private ReplicaPart {
 public:
  using ReplicaPart::ReplicaPart;

  /// Before this entry the files may hold later removals, so the totals need not match.
  uint64_t trusted_from() const { return trusted_from_; }
  void set_trusted_from(uint64_t index) { trusted_from_ = index; }
  /// Whether it may be elected in spite of its damage. As the leader it is unfit again, and so
  /// hands over to any sound member that turns up.
  bool stands_for_election() const;

  /// Such a group may have given the same sequences to other messages.
  bool MayBeOfEarlierGroup() const;

  /// Includes CheckLoad().
  void CheckTotals();
  /// Notes what the last load has missed of the synced messages. Unlike the totals, that is known
  /// before any entry is committed.
  void CheckLoad();
  void Note(const std::string& what);
  /// Returns false if no other member can help, and the message must be given up.
  bool Repairs(uint64_t sequence);
  /// The same if a read has met a bad sector, or the log has had to guess the subjects of lost
  /// messages. Nothing that was decided since may reach the other replicas.
  bool RepairsBadBlock();
  /// For a member that lacks the disk or the memory for a repair. If it was elected for one, it
  /// steps down, and waits longer each time before it stands again.
  void LeaveRepairToOthers();

  /// An empty store that is to replace the damaged one. Null: the disk has refused.
  std::unique_ptr<ReplicaStore> NewDraft();
  /// Makes a complete one durable, and exchanges it for the damaged store. False: as above.
  bool InstallDraft(std::unique_ptr<ReplicaStore>& draft);
  /// The sequences whose messages its log may have lost without a trace in the index.
  std::vector<store::SequenceRange> Suspected() const;
  /// Reports what `left` lacks, of which `lost` is known already, and enters it in `head`.
  void GiveUp(const store::MessageLog& left, store::LoadReport lost, ReplicaRecord& head) const;
  /// Puts what was given up into the info of its Stream, which has just begun.
  void ShowLoss();

  void OnGroupOpened();
  void OnOtherLeader();
  void OnNoOtherLeader(uint64_t since);

  PieceSender pieces{replica_, cluster_, strand_};
  ReplicaRepair repair{replica_, cluster_, strand_};

 private:
  uint64_t trusted_from_ = 0;
  uint64_t damaged_since_ = 0;
  uint64_t stands_from_ = 0;
  uint8_t failed_repairs_ = 0;
  bool lacks_sound_leader_ = false;
};

}  // namespace martlet::jetstream
