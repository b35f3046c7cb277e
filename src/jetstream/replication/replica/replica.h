// This server's member of the group of one stream.
#pragma once

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/fiber.h"
#include "jetstream/context.h"
#include "jetstream/group_member.h"
#include "jetstream/replication/members/copy_receiver.h"
#include "jetstream/replication/members/copy_sender.h"
#include "jetstream/replication/members/member_keeper.h"
#include "jetstream/replication/replica/dropped_publishes.h"
#include "jetstream/replication/replica/follower_reads.h"
#include "jetstream/replication/replica/id_recall.h"
#include "jetstream/replication/replica/leader_watch.h"
#include "jetstream/replication/replica/leadership.h"
#include "jetstream/replication/replica/recent_fetches.h"
#include "jetstream/replication/replica/replica_damage.h"
#include "jetstream/replication/replica/replica_erasure.h"
#include "jetstream/replication/replica/replica_files.h"
#include "jetstream/replication/replica/replica_store.h"
#include "jetstream/replication/transfer/incoming_transfer.h"
#include "jetstream/replication/transfer/outgoing_transfer.h"
#include "jetstream/replication/transfer/overheard_pulls.h"
#include "jetstream/replication/transfer/succession.h"
#include "jetstream/replication/transfer/successor_relay.h"
#include "jetstream/shared/meta_state.h"
#include "raft/group.h"

namespace martlet::jetstream {

/// Applies the entries of its group to its store, and calls its parts in the order of a turn. A
/// leader also runs a Stream on the store's log: see Leadership.
///
/// Ownership: its strand's.
/// Thread:    that of the engine. What may wait runs in the turn of its strand.
class Replica final : public GroupMember {
 public:
  /// REQUIRES: the store is loaded, and its files name the member. For `exported` see
  /// raft::GroupOptions.
  Replica(Cluster& cluster, Strand& strand, std::unique_ptr<ReplicaStore> store,
          std::optional<std::string_view> exported = {});
  ~Replica() override;

  const StreamKey& key() const { return key_; }
  Strand& strand() const { return strand_; }
  ReplicaStore& store() { return *store_; }
  const ReplicaStore& store() const { return *store_; }
  raft::Group& group() { return *group_; }
  const raft::Group& group() const { return *group_; }
  /// Whether its Stream runs.
  bool leads() const { return leadership.term() != 0; }
  bool has_other_voters() const { return group_->applied().members.voters.size() > 1; }
  bool transfers() const { return outgoing.is_active() || incoming.is_active(); }
  /// Whether it has stopped at an entry that it cannot read.
  bool is_malformed() const { return is_malformed_; }
  /// The meta group was rescued, and may have gone on with this stream elsewhere.
  bool awaits_rescued_meta() const;
  /// With the entries that it has not applied.
  uint64_t LastLoggedSequence() const;
  /// Why it could not lead; empty: it could.
  std::string Unfitness() const;

  void BeginTurn() override;
  void Commit() override;
  /// Deliveries are committed before they are sent.
  void EndInput(bool /*is_awaited*/) override {}
  void EndTurn() override;
  bool has_work() override;
  bool has_pending() override { return leads() && !leadership.pipeline().is_empty(); }
  bool Close() override;
  void OnConsumerDeleted(std::string_view name, bool is_durable) override;
  bool Repairs(uint64_t sequence) override { return damage.Repairs(sequence); }

  TransferAction CheckTransfer(const Incoming& message, const Arrival& arrival) override;
  bool IsRelayedCopy(const Incoming& message) override { return relay.IsCopy(message); }
  void OnLateRequest(const Incoming& message) override { relay.OnLate(message); }
  bool is_frozen() const override { return outgoing.is_frozen(); }
  bool awaits_copies() const override { return leadership.awaits_copies(); }
  bool is_newly_elected() const override { return leadership.is_newly_elected(); }

  bool has_files() const override { return store_->files() != nullptr; }
  bool is_loaded() const override { return store_->is_loaded(); }
  const StreamConfig& config() const override { return store_->config(); }
  const std::shared_ptr<store::MessageLog>& log() const override { return store_->log(); }
  bool Read(uint64_t sequence, store::StoredMessage& message) override {
    return reads.Read(sequence, message);
  }
  void NoteDamage(const char* what) override {
    if (group_->applied().index >= damage.trusted_from()) damage.Note(what);
  }

  uint64_t id() const override { return group_->self(); }
  std::vector<NamedMember> AllMembers() const override;
  RoomLevel PeersRoom() const override;
  bool is_busy() const override {
    return transfers() || receiver.is_copying() || !Unfitness().empty();
  }
  OffloadState& offload() override { return store_->offload(); }
  void Propose(const OffloadChange& change) override {
    leadership.pipeline().entry().AddOffload(change);
  }
  bool has_uncommitted() const override { return store_->has_uncommitted(); }
  bool Write() override { return files.NoteDisk(store_->Write()); }
  void PlanCheckpoint() override { files.PlanCheckpoint(); }
  void SaveBy(uint64_t time_ms) override { files.SaveBy(time_ms); }

  /// Asks for a turn.
  void Poke();

  // From the cluster.
  void UpdateEligibility();
  /// Its assignment may have changed.
  void OnAssignment(GroupId meta_group);
  /// Before it seeds a new group: lost members may have committed what it has not applied yet.
  void ApplyWholeLog();
  /// Makes its files those of a plain stream, in `replaced`. Otherwise as Remove().
  bool MoveAside();
  /// Becomes another member, or one of another group. False: the disk says why.
  bool Rejoin(ReplicaRecord head);
  /// Ends its Stream and removes its files; it must be destroyed next. False: the disk says why,
  /// and nothing has changed.
  bool Remove(bool stream_is_deleted);

  // For its parts.
  uint64_t now() const;
  /// Asks for a turn by that time, unless it leads.
  void FollowAt(uint64_t time) { follow_at_ = std::min(follow_at_, time); }
  /// Suspends the turn until the group has changed, or until Poke().
  void Wait() { waiting_.Wait(); }
  void ApplyCommitted();
  /// A transfer has begun or ended, or the relay's listening has.
  void UpdateInputCheck() { checks_input_ = transfers() || relay.listens(); }
  /// Where the operations of its Stream go; null: none runs.
  void RecordInto(EntryBuilder* entry) { entry_ = entry; }
  void SwapStore(std::unique_ptr<ReplicaStore>& other) {
    store_.swap(other);
    ids.Start();
  }
  /// Among the streams and reservations of this server.
  void List();
  void Report(base::LogLevel level, const std::string& text) const;

  ReplicaFiles files;
  ReplicaDamage damage;
  ReplicaErasure erasure;
  IdRecall ids;
  RecentFetches fetches;
  OverheardPulls pulls;
  LeaderWatch watch;
  FollowerReads reads;
  SuccessorRelay relay;
  DroppedPublishes dropped;
  Leadership leadership;
  MemberKeeper members;
  Succession succession;
  OutgoingTransfer outgoing;
  IncomingTransfer incoming;
  CopySender sender;
  CopyReceiver receiver;

 private:
  // Each turn looks at what is due.
  void OnTimer();
  void OpenGroup(std::optional<std::string_view> exported = {});
  void OnGroupChanged();
  void Follow();
  void ScanDeadlines();
  void Maintain();
  /// Returns when it should be called again.
  uint64_t ForgetOldIds();

  Cluster& cluster_;
  Strand& strand_;
  const StreamKey key_;
  std::unique_ptr<ReplicaStore> store_;
  raft::Group* group_ = nullptr;
  base::FiberQueue waiting_;
  // Not one of the strand's, which stand still while an upgrade waits for the last commits.
  base::Timer timer_ = base::Timer::Bind<&Replica::OnTimer>(this);
  uint64_t timer_at_ = kNotDue;
  uint64_t follow_at_ = kNotDue;
  uint64_t scans_not_before_ = 0;
  bool poked_ = false;
  bool is_malformed_ = false;
  bool is_removed_ = false;
};

/// Null if the stream is not replicated here.
inline Replica* ReplicaOf(const Context& context) { return static_cast<Replica*>(context.member); }

}  // namespace martlet::jetstream
