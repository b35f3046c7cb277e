// One member of one Raft group.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "raft/core.h"
#include "raft/frame.h"
#include "raft/member_log.h"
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
    uint64_t silent_ms = 0;  // UINT64_MAX: never heard of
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

  /// Whether it needs no ticks at present.
  bool rests() const { return rests_; }

 private:
  friend class Node;

  // Another member of applied().
  struct Other {
    MemberId id = 0;
    bool votes = false;
    uint64_t heard = kNever;  // a tick
    bool unfit = false;
    // While this one leads:
    uint64_t matched = 0;
    uint64_t durable_commit = 0;
    bool copies = false;
    uint64_t copy_ticks = 0;
    bool rests = false;
  };
  struct Held {
    uint64_t version = 0;  // of the log, which must be durable first
    Message message;
  };
  // What `on_change` is called for.
  struct Told {
    uint64_t term = 0;
    MemberId leader = 0;
    MemberId successor = 0;
    uint64_t last = 0;
    uint64_t committed = 0;
    uint64_t available = 0;
    uint64_t read = 0;
    uint64_t learned = 0;  // the sum of what the learners have matched
    bool has_next = false;
    bool needs_copy = false;
    bool wants_checkpoint = false;
    bool failed = false;

    bool operator==(const Told&) const = default;
  };

  // group.cpp
  bool Follows(Rule rule) const;
  bool failed() const { return !failure_.empty(); }
  void Begin();
  void StartCore();
  void ListOthers();
  Other* Find(MemberId member);
  bool IsVoter() const;
  bool IsFit() const;
  bool MayCampaign() const;
  const Other* BestSuccessor() const;
  bool MayApply(const Entry& change) const;
  void ApplyChange(const Entry& entry);
  void Fail(std::string why);
  void Settle();
  void Trim();
  void DropThrough(uint64_t index);
  void Tell();

  // group_messages.cpp
  bool Run(CoreCommand command, const std::vector<EntryPtr>& offered = {});
  void Store(const CoreOutcome& outcome, const std::vector<EntryPtr>& offered);
  void NoteChange(bool vital);
  Message MessageTo(MemberId to, MessageKind kind) const;
  void Emit(const PlainMessage& plain);
  void Send(Message message);
  void OnDurable();
  void TellCommit();
  bool Receive(const Message& message);
  bool Admits(const Message& message);
  void Step(const PlainMessage& plain, const std::vector<EntryPtr>& entries = {});
  void ReceiveAppend(const Message& message);
  void OnUnreachable(MemberId member);

  // group_ticks.cpp
  void Tick();
  void TickLeader();
  void TickOther();
  void DrawElectionTicks();
  uint64_t SilentTicks(const Other& other) const;
  bool IsAway(const Other& other) const;
  bool MayOfferRest() const;
  void Rest();
  void Wake();
  void OnServerEvent(ServerId server, uint64_t silent_ticks);
  void OnFitnessChange();
  void RevokeRest();

  Node& node_;
  const std::shared_ptr<MemberLog> log_;
  const std::function<void()> on_change_;
  const bool in_memory_;
  Core* const core_;
  CoreStatus status_;
  Position applied_;
  std::vector<Other> others_;
  std::vector<Held> held_;
  std::string failure_;
  Told told_;
  uint64_t core_persisted_ = 0;
  uint64_t told_commit_ = 0;
  uint64_t matched_by_all_ = 0;
  uint64_t retained_ = 0;
  uint64_t kept_bytes_ = 0;  // of applied entries
  uint64_t read_ = 0;
  uint64_t confirmed_read_ = 0;
  uint64_t copy_index_ = 0;  // where the leader's log begins; 0: no copy is needed
  uint64_t copy_term_ = 0;   // of that leader
  uint64_t election_ticks_ = kElectionTicksMax;
  uint64_t idle_ticks_ = 0;
  MemberId rests_with_ = 0;    // the leader that may rely on this member without hearing of it
  bool offered_rest_ = false;  // the same for the others, if this one leads
  bool offers_rest_ = false;
  bool rests_ = true;
  bool retried_early_ = false;
  bool eligible_ = true;
  bool ticked_ = false;   // it is in the node's list
  bool changed_ = false;  // the same
};

}  // namespace martlet::raft
