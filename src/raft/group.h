// One member of one Raft group.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "raft/types.h"

namespace martlet::raft {

/// Runs raft-rs by the rules that keep it safe (see the README). The owner asks for what is
/// committed when it has time, so a slow state machine delays no heartbeat.
///
/// No function waits, and none calls back: `GroupOptions::on_change` is called from Node::Flush().
///
/// Ownership: its node's.
/// Thread:    that of the node.
class Group {
 public:
  /// As the leader sees another member.
  struct Peer {
    MemberId id = 0;
    bool votes = false;
    uint64_t matched = 0;
    uint64_t silent_ms = 0;  // UINT64_MAX: never heard of
  };

  GroupId id() const;
  MemberId self() const;
  uint64_t term() const;
  /// 0: unknown.
  MemberId leader() const;
  bool is_leader() const;
  uint64_t last_index() const;
  uint64_t committed() const;
  /// Of the last entry that Next() has returned, or of the last Install().
  const Position& applied() const;
  /// Empty unless it leads.
  std::vector<Peer> Peers() const;
  /// Why this member takes no part any more; empty: it does. Its files are intact, but its id must
  /// not be used again.
  const std::string& failure() const;

  /// Returns the index of the entry, whose term is term(). 0: refused, because it does not lead or
  /// is handing over.
  uint64_t Propose(std::string data);
  /// Returns false if it does not lead, or another change is not applied yet. A leader refuses its
  /// own removal.
  bool Propose(Change change, MemberId member);

  bool has_next() const;
  /// The next committed entry. A change of members takes effect with this call. REQUIRES:
  /// has_next().
  std::shared_ptr<const Entry> Next();
  /// The owner has made its state durable up to `position`, and will open the group there.
  void Checkpointed(const Position& position);
  /// Whether the log asks for a checkpoint, to free its oldest file.
  bool wants_checkpoint() const;

  /// Begins a round that confirms the leadership. Returns its rising number; 0: it does not lead,
  /// or has not committed an entry of its term yet.
  uint64_t BeginRead();
  /// The last round that a majority has confirmed. A round is void once term() has changed.
  uint64_t confirmed_read() const;

  /// Whether the leader has said that its log no longer reaches back to this member. The owner then
  /// copies the leader's state, makes it durable, and calls Install().
  bool needs_copy() const;
  /// The owner's state is now that at `position`, which is committed and lists this member. Next()
  /// returns no entry up to it. REQUIRES: it is not before applied().
  void Install(const Position& position);
  /// Keeps the entries behind `index` for a member that copies, as far as the memory limit allows.
  /// 0: no longer.
  void Retain(uint64_t index);

  /// Starts an election now, if it may.
  void Campaign();
  /// Begins to hand over to a voter; 0: to the most current one. False: there is none, or it does
  /// not lead.
  bool HandOver(MemberId to = 0);
  /// A member that is not eligible votes and takes entries, but starts no election, accepts no
  /// hand-over, and hands over if it leads and can.
  void SetEligible(bool eligible);
};

}  // namespace martlet::raft
