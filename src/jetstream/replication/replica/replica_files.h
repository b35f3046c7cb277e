// When a replica writes, checkpoints and tidies its files, and whether it can.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "jetstream/replication/replica/replica_part.h"
#include "store/log_index.h"

namespace martlet::jetstream {

/// Ownership: its replica's.
class ReplicaFiles : private ReplicaPart {
 public:
  using ReplicaPart::ReplicaPart;

  /// Why the files cannot be used; empty: they can.
  const std::string& failure() const { return disk_failure_; }
  uint64_t due() const { return save_at_; }

  /// An entry is about to be applied.
  void PlanCheckpoint();
  void SaveBy(uint64_t time_ms) { save_at_ = std::min(save_at_, time_ms); }
  /// The record has changed without an entry.
  void SaveHead();
  /// After a failure it tries again once a second. Returns whether the files can be used.
  bool Recover();
  /// Whether something is due that Keep() cannot do while the log has uncommitted changes.
  bool needs_clean_log() const;
  /// Does what is due, as far as it can.
  void Keep();
  /// REQUIRES: the log has no uncommitted change.
  bool Save();
  /// Returns `done`.
  bool NoteDisk(bool done);

 private:
  bool is_usable() const;
  bool is_checkpoint_due() const;
  uint64_t DelayForConsumersMs() const;

  std::string disk_failure_;
  store::LogState tidied_at_;
  uint64_t save_at_ = kNotDue;
  bool has_new_head_ = false;
};

}  // namespace martlet::jetstream
