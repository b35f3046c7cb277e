// This server's member of the group of one stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/fiber.h"
#include "jetstream/api/direct_get.h"
#include "jetstream/context.h"
#include "jetstream/replication/entry.h"
#include "jetstream/replication/meta_state.h"
#include "jetstream/replication/notes.h"
#include "jetstream/replication/replica_store.h"
#include "raft/group.h"

namespace martlet::jetstream {

class Cluster;
class Strand;

/// A follower only applies entries to its store. A leader also runs a Stream on the store's log,
/// and all that one turn of it changes becomes one entry:
///
///   messages, acks, deliveries --> operations --> entry --> majority --> answers and deliveries
///
/// The turn waits for that entry, and input that arrives meanwhile makes the next one. So a Stream
/// decides as it does on a single server, with all earlier decisions in its log. A leader that
/// loses its office during the wait drops its answers, because the outcome is unknown, and rolls
/// back.
///
/// Ownership: its strand's.
/// Thread:    that of the engine. What may wait runs in the turn of its strand.
class Replica {
 public:
  /// REQUIRES: the store is loaded, and its files name the member.
  Replica(Cluster& cluster, Strand& strand, std::unique_ptr<ReplicaStore> store);
  ~Replica();
  Replica(const Replica&) = delete;
  Replica& operator=(const Replica&) = delete;

  const StreamKey& key() const { return key_; }
  Strand& strand() const { return strand_; }
  const ReplicaStore& store() const { return *store_; }
  const raft::Group& group() const { return *group_; }
  /// Whether its Stream runs.
  bool leads() const { return leading_term_ != 0; }
  /// Another member has taken over while its turn waits for the disk, and gets all messages too.
  bool is_replaced() const { return leads() && !group_->is_leader(); }
  /// In this turn, and among others.
  bool is_newly_elected() const { return is_newly_elected_; }
  /// Whether a message may be so old that an earlier leader has had it as well.
  bool Predates(const Sender& sender) const { return sender.fence < fence_; }
  int64_t leads_since_ns() const { return leads_since_ns_; }
  /// Whether a removal has been committed for seconds, and the remaining voters lack a majority.
  bool is_stuck() const;
  /// Why it could not lead; empty: it could.
  std::string Unfitness() const;

  // The steps of a turn.
  void BeginTurn();
  /// Afterwards the outbox has only what may be sent.
  void Commit();
  void AfterCommit();
  void EndTurn();
  bool has_work();
  /// Whether the turn should commit before it takes more input.
  bool is_full() const { return entry_.size() > kEntryBytes; }
  /// Asks for a turn.
  void Poke();
  /// The server stops. False: the next start has entries to apply again.
  bool Close();

  // From its Stream.
  void OnOperation(const Operation& operation);
  void OnConsumerDeleted(std::string_view name);
  /// Returns false if no other member can help, and the message must be given up.
  bool RepairsDamage(uint64_t sequence);

  /// For a direct get on a follower. After damage the turn answers nothing.
  bool Read(uint64_t sequence, store::StoredMessage& message);

  // From the cluster.
  void UpdateEligibility();
  /// Its assignment may have changed.
  void OnAssignment(GroupId meta_group);
  /// Becomes another member, or one of another group. False: the disk says why.
  bool Rejoin(ReplicaRecord head);
  /// Ends its Stream and removes its files; it must be destroyed next. False: the disk says why,
  /// and nothing has changed.
  bool Remove(bool stream_is_deleted);
  /// Soon, to the member on that server; 0: to any. Returns false if there is none that could lead.
  bool HandOver(ServerId to);
  /// If it leads and the first peer has started lately, it hands over as soon as that can lead.
  void Rebalance();
  /// An operator has chosen the leader, which holds until the first peer starts again.
  void StayPut();
  void OnCopyRequest(ServerId from, const note::CopyRequest& request);
  void OnCopy(note::Copy copy);
  WorkList<Replica>::Entry& awaits_copy() { return awaits_copy_; }

 private:
  static constexpr size_t kEntryBytes = size_t{4} << 20;
  static constexpr uint64_t kNever = UINT64_MAX;
  static constexpr uint64_t kRetryMs = 1000;

  /// On its way from the leader.
  struct Copying {
    uint64_t token = 0;  // of the request under way; 0: none
    uint64_t timeout_at = 0;
    std::optional<note::Copy> reply = {};
    std::unique_ptr<ReplicaStore> draft = {};  // null: the messages go to the store itself
  };

  uint64_t now() const;
  bool has_other_voters() const { return group_->applied().members.voters.size() > 1; }
  // Each turn looks at what is due.
  void OnTimer() { timer_at_ = kNever; }
  /// Among the streams and reservations of this server.
  void List();
  void OpenGroup();
  void OnGroupChanged();
  void Report(base::LogLevel level, const std::string& text) const;

  // As a follower, and for its files: replica.cpp.
  void Follow();
  /// The entry at `own` is the one that this leader has made.
  void ApplyCommitted(uint64_t own = 0);
  void CheckTotals();
  void NoteDamage(const std::string& what);
  void WatchLeader();
  void ReportStall();
  void OfferReads();
  void KeepFiles();
  /// Returns when it should be called again.
  uint64_t ForgetOldIds();
  bool Save();
  /// Returns `done`.
  bool NoteDisk(bool done);

  // As the leader: replica_leader.cpp.
  bool StillLeads() const;
  void TryToLead();
  void FollowConfig();
  void AddConsumers();
  bool Replicate();
  bool ConfirmLeadership();
  void Resign();
  void StopStream();
  void FollowMembers();
  /// Empty unless the stream is in memory.
  std::vector<ConsumerConfig> Durables() const;
  void OnDurablesChanged();
  void ReportMembers(const Assignment& assignment, const std::vector<raft::Group::Peer>& peers);
  /// 0: there is none.
  MemberId Successor(ServerId wanted) const;
  void TryHandOver();
  /// Null if there is none, or it was not heard of.
  const note::Status* FirstPeer() const;

  // Copies of the whole state: replica_copy.cpp.
  void ServeCopies();
  bool ServeCopy(ServerId to, const note::CopyRequest& request);
  void ContinueCopy();
  bool BeginCopy();
  bool TakeCopy(note::Copy copy);
  void InstallCopy();
  void EndCopy();

  Cluster& cluster_;
  Strand& strand_;
  const StreamKey key_;
  std::unique_ptr<ReplicaStore> store_;
  raft::Group* group_ = nullptr;
  base::FiberQueue waiting_;  // its turn, for the group
  Timer timer_ = Timer::Bind<&Replica::OnTimer>(this);
  uint64_t timer_at_ = kNever;
  bool poked_ = false;
  bool is_removed_ = false;

  MemberId known_leader_ = 0;
  uint64_t leaderless_since_ = 0;
  uint64_t blocked_since_ = kNever;  // an entry is committed, and may not be applied yet
  bool told_quorum_lost_ = false;
  uint64_t campaigns_until_ = 0;
  /// Before this entry the files may hold later removals, so the totals need not match.
  uint64_t trusted_from_ = 0;
  uint64_t damaged_since_ = 0;
  bool accepts_loss_ = false;
  bool is_malformed_ = false;  // an entry was
  std::string disk_failure_;
  store::LogState tidied_at_;

  std::optional<DirectGet> direct_get_;  // of a follower, with `replica_reads`
  bool has_misread_ = false;

  uint64_t leading_term_ = 0;
  int64_t leads_since_ns_ = 0;
  bool is_newly_elected_ = false;
  uint64_t fence_ = 0;           // of its last election
  uint64_t config_version_ = 0;  // of its Stream
  bool follows_config_ = false;  // the assignment may have a newer one
  EntryWriter entry_;
  bool is_uncommitted_ = false;  // the log has changes that no committed entry has
  WorkList<Consumer> lazy_;      // changed, and nobody waits for that
  std::optional<ServerId> hands_over_to_;
  uint64_t handed_over_term_ = 0;
  uint64_t members_changed_at_ = 0;
  uint64_t members_pause_ms_ = 0;
  uint64_t rebalance_from_ = 0;
  uint64_t rebalance_until_ = 0;
  uint64_t stays_for_run_ = 0;  // of the first peer
  std::vector<std::pair<ServerId, note::CopyRequest>> copy_requests_;

  std::optional<Copying> copying_;
  std::optional<raft::Position> install_;  // the store has it, but not its files
  WorkList<Replica>::Entry awaits_copy_{*this};

  // When things are due, on the clock of the timers.
  uint64_t follow_at_ = kNever;
  uint64_t save_at_ = kNever;
  uint64_t lazy_at_ = kNever;
  uint64_t members_at_ = kNever;
  uint64_t retain_until_ = kNever;
  uint64_t leads_not_before_ = 0;
};

}  // namespace martlet::jetstream
