// Which messages of other members reach raft-rs.
#pragma once

#include <cstdint>
#include <vector>

#include "raft/core.h"
#include "raft/frame.h"
#include "raft/member_log.h"
#include "raft/tuning.h"

namespace martlet::raft {

class Group;

/// Checks each message, and learns from the leader's whether this member needs a copy.
///
/// Ownership: its group's.
class GroupInbox {
 public:
  explicit GroupInbox(Group& group) : group_(group) {}

  /// Returns false if the message is not for this member, or cannot be true.
  bool Receive(const Message& message);
  /// Without a check.
  void Step(const PlainMessage& plain, const std::vector<EntryPtr>& entries = {});

  bool needs_copy() const { return copy_index_ != 0; }
  bool is_contradicted() const { return is_contradicted_; }
  void ForgetCopy() { copy_index_ = 0; }
  /// Of the present leader; kNever: it has not told one.
  uint64_t first_commit() const { return first_commit_; }
  void OnElection() { first_commit_ = kNever; }

 private:
  bool Admits(const Message& message);
  bool ContradictsCommitted(const Message& append) const;
  void ReceiveAppend(const Message& message);

  Group& group_;
  uint64_t first_commit_ = kNever;
  uint64_t copy_index_ = 0;  // where the leader's log begins; 0: no copy is needed
  uint64_t copy_term_ = 0;   // of that leader
  bool is_contradicted_ = false;
};

}  // namespace martlet::raft
