// How long a member keeps applied entries in memory.
#pragma once

#include <cstdint>

namespace martlet::raft {

class Group;

/// Keeps them for members that lack them, within the limits of the group and of the node. While a
/// voter is leaving or gone, the majority needs the others, so only the node's limit applies to
/// what they lack.
///
/// Ownership: its group's.
class KeptEntries {
 public:
  explicit KeptEntries(Group& group) : group_(group) {}

  uint64_t bytes() const { return bytes_; }
  /// A leader works it out, and the others hear it.
  uint64_t matched_by_all() const { return matched_by_all_; }
  void set_matched_by_all(uint64_t index) { matched_by_all_ = index; }

  /// See Group::Retain().
  void Retain(uint64_t index);
  void Trim();
  void DropThrough(uint64_t index);

 private:
  /// The majority may need a member that lacks the entries behind it.
  uint64_t LastDispensable() const;

  Group& group_;
  uint64_t matched_by_all_ = 0;
  uint64_t retained_ = 0;
  uint64_t bytes_ = 0;
};

}  // namespace martlet::raft
