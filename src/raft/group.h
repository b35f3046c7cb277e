// One member of one Raft group.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "raft/core.h"
#include "raft/early_election.h"
#include "raft/group_inbox.h"
#include "raft/group_outbox.h"
#include "raft/group_timers.h"
#include "raft/holding.h"
#include "raft/kept_entries.h"
#include "raft/member_log.h"
#include "raft/others.h"
#include "raft/tuning.h"
#include "raft/types.h"

namespace martlet::raft {

class Node;
struct GroupOptions;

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
    uint64_t silent_ms = 0;      // UINT64_MAX: never heard of
    bool may_need_copy = false;  // the log does not reach back to `matched`
  };

  /// For Node::Open().
  Group(Node& node, GroupOptions options, std::shared_ptr<MemberLog> log);
  ~Group();
  Group(const Group&) = delete;
  Group& operator=(const Group&) = delete;

  GroupId id() const;
  MemberId self() const;
  uint64_t term() const;
  /// 0: unknown.
  MemberId leader() const;
  bool is_leader() const;
  uint64_t last_index() const;
  uint64_t last_term() const { return log_->entries.TermAt(log_->entries.last()); }
  uint64_t committed() const;
  /// Of the last entry that Next() has returned, or of the last Install().
  const Position& applied() const;
  /// All members have the entries up to this one, as far as it has heard.
  uint64_t matched_by_all() const { return kept_.matched_by_all(); }
  /// Empty unless it leads.
  std::vector<Peer> Peers() const;
  /// Why this member takes no part any more; empty: it does. Its files are intact, but its id must
  /// not be used again.
  const std::string& failure() const;
  /// It has failed because its leader lacks entries that it knows as committed.
  bool is_contradicted() const { return inbox_.is_contradicted(); }

  /// Returns the index of the entry, whose term is term(). 0: refused, because it does not lead or
  /// is handing over. `may_wait`: nothing needs its commit soon, if all voters hold it.
  uint64_t Propose(std::string data, bool may_wait = false);
  /// Returns false if it does not lead, or another change is not applied yet. A leader refuses its
  /// own removal.
  bool Propose(Change change, MemberId member);

  bool has_next() const;
  /// The next committed entry. A change of members takes effect with this call. REQUIRES:
  /// has_next().
  std::shared_ptr<const Entry> Next();
  /// For the entry that Next() has returned, once. Nothing: this run has written no file for it.
  std::optional<PayloadFile> TakePayloadFile();
  /// The entries with data that Next() has not returned, committed or not.
  std::vector<std::shared_ptr<const Entry>> Unapplied() const;
  /// The owner has made its state durable up to `position`, and will open the group there.
  void Checkpointed(const Position& position);
  /// Whether the log asks for a checkpoint, to free its oldest file or to record that this member
  /// is no longer the only voter.
  bool wants_checkpoint() const;
  uint64_t checkpoint() const { return log_->checkpoint; }
  /// Takes the entries up to checkpoint() out of all files of the node's log. The other groups
  /// with entries there are asked for checkpoints. It goes on if this one is closed.
  void DrainLog();
  bool drains_log() const { return log_->drain != MemberLog::Drain::kNone; }

  /// Begins a round that confirms the leadership. Returns its rising number; 0: it does not lead,
  /// or has not committed an entry of its term yet.
  uint64_t BeginRead();
  /// The last round that a majority has confirmed. A round is void once term() has changed.
  uint64_t confirmed_read() const;

  /// Whether it has applied all that its leader had committed when it first heard of that leader.
  bool has_caught_up() const;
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
  /// Stops leading without a successor.
  void StepDown();
  /// A member that is not eligible votes and takes entries, but starts no election, accepts no
  /// hand-over, and hands over if it leads and can.
  void SetEligible(bool eligible);

  /// For GroupOptions::exported. The member must not send anything afterwards. One that has failed
  /// fails there too.
  std::string Export() const { return failed() ? std::string() : log_->Export(); }

  /// Whether it needs no ticks at present.
  bool rests() const { return timers_.rests(); }

  Holding holding;

 private:
  friend class EarlyElection;
  friend class GroupInbox;
  friend class GroupOutbox;
  friend class GroupTimers;
  friend class Holding;
  friend class KeptEntries;
  friend class Node;

  // What `on_change` is called for.
  struct Told {
    uint64_t term = 0;
    MemberId leader = 0;
    MemberId successor = 0;
    uint64_t last = 0;
    uint64_t committed = 0;
    uint64_t held = 0;
    uint64_t available = 0;
    uint64_t read = 0;
    uint64_t learned = 0;  // the sum of what the learners have matched
    bool has_next = false;
    bool needs_copy = false;
    bool wants_checkpoint = false;
    bool drains_log = false;
    bool failed = false;

    bool operator==(const Told&) const = default;
  };

  bool Follows(Rule rule) const;
  bool failed() const { return !failure_.empty(); }
  void Begin();
  void StartCore();
  bool IsVoter() const;
  bool IsFit() const;
  bool MayCampaign() const;
  bool MayApply(const Entry& change) const;
  bool IsOnlyVoter(const Members& members) const;
  void ApplyChange(const Entry& entry);
  void Fail(std::string why);
  void Settle();
  bool Run(CoreCommand command, const std::vector<EntryPtr>& offered = {});
  void Store(const CoreOutcome& outcome, const std::vector<EntryPtr>& offered);
  void NoteChange(bool vital);
  void OnDurable();
  void OnUnreachable(MemberId member);
  void OnFitnessChange();
  void Tell();

  Node& node_;
  const std::shared_ptr<MemberLog> log_;
  const std::function<void()> on_change_;
  const bool in_memory_;
  Core* const core_;
  CoreStatus status_;
  Position applied_;
  bool is_alone_in_checkpoint_ = false;
  Others others_{node_};
  GroupInbox inbox_{*this};
  GroupOutbox outbox_{*this};
  GroupTimers timers_{*this};
  EarlyElection early_election_{*this};
  KeptEntries kept_{*this};
  std::string failure_;
  Told told_;
  uint64_t core_persisted_ = 0;
  uint64_t read_ = 0;
  uint64_t confirmed_read_ = 0;
  bool eligible_ = true;
  bool changed_ = false;  // it is in the node's list
};

}  // namespace martlet::raft
