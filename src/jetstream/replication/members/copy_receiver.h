// The copy of a leader's state, for a member that the log no longer reaches or that is damaged.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "jetstream/offload/move_check.h"
#include "jetstream/replication/members/copy_pace.h"
#include "jetstream/replication/replica/replica_part.h"
#include "jetstream/replication/replica/replica_store.h"
#include "jetstream/shared/notes.h"
#include "jetstream/work_list.h"

namespace martlet::jetstream {

/// Asks for the messages that it lacks, a piece at a time. The piece that reaches the end also has
/// all else, as of the same entry, and says which of the earlier messages still exist.
/// While memory has no room it asks only what it can drop.
///
/// Ownership: its replica's.
class CopyReceiver : private ReplicaPart {
 public:
  using ReplicaPart::ReplicaPart;

  ~CopyReceiver();

  bool is_copying() const { return copying_.has_value(); }
  bool has_lacked_memory() const { return has_warned_; }
  /// Its place among those that wait for a slot.
  WorkList<Replica>::Entry& awaits_slot() { return awaits_copy_; }
  /// The store has this state, but its files do not yet.
  const std::optional<raft::Position>& to_install() const { return install_; }

  void OnCopy(note::Copy copy);
  /// Begins, continues or ends a copy, as the replica needs.
  void Continue();
  void Install();
  void End();
  void OnGroupOpened();
  /// That leader gives no copy, perhaps for long, so other streams get the slot for a large one.
  void OnLeaderDamaged() { gives_way_ = true; }

 private:
  struct Copying {
    bool is_large = false;
    CopyPace pace = {};
    MemberId leader = 0;  // that it has asked
    uint64_t asked_at = 0;
    uint64_t token = 0;  // of the request under way; 0: none
    uint64_t timeout_at = 0;
    uint64_t bytes = 0;  // that memory has room for
    uint32_t waits = 0;  // for memory
    std::optional<note::Copy> reply = {};
    std::unique_ptr<ReplicaStore> draft = {};  // null: the messages go to the store itself
  };

  bool Begin();
  void Ask();
  bool SaveCopiedIndex(uint64_t index);
  bool MakeRoom(const note::Copy& copy);
  void AwaitMemory();
  bool MayTakeFolder(const std::string& folder);
  bool Take(note::Copy copy);

  std::optional<Copying> copying_;
  std::optional<raft::Position> install_;
  std::unique_ptr<MoveCheck> move_check_;
  bool is_large_ = false;   // a small copy has not been enough
  bool gives_way_ = false;  // in its next turn, because one may be under way
  bool has_warned_ = false;
  uint8_t dropped_drafts_ = 0;
  uint64_t asks_not_before_ = 0;
  uint64_t ranges_from_ = 0;
  WorkList<Replica>::Entry awaits_copy_{replica_};
};

}  // namespace martlet::jetstream
