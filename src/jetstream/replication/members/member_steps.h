// How a leader gets from the members that its group has to those that it should have.
#pragma once

#include <cstdint>
#include <vector>

#include "raft/group.h"
#include "raft/types.h"

namespace martlet::jetstream {

/// A member that was silent for so long counts as offline.
inline constexpr uint64_t kOfflineMs = 2000;

struct MemberStep {
  enum class Kind : uint8_t { kDone, kWait, kChange, kHandOver };

  Kind kind = Kind::kDone;
  raft::Change change = raft::Change::kAddLearner;
  raft::MemberId member = 0;

  friend bool operator==(const MemberStep&, const MemberStep&) = default;
};

/// Pure. No step leaves the group without a majority that is online and needs no copy, and a
/// working voter goes only when all wanted ones vote. `peers` are the members besides `self`.
MemberStep NextMemberStep(raft::MemberId self, const std::vector<raft::Group::Peer>& peers,
                          uint64_t committed, const raft::Members& wanted);

/// Whether a member has nearly all that is committed. Under load a few entries are on their way.
bool IsCurrent(const raft::Group::Peer& peer, uint64_t committed);

}  // namespace martlet::jetstream
