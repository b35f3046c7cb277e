#include "jetstream/replication/members/replica_sync.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/engine/stream_loader.h"
#include "jetstream/journal_keeper.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/meta/lost_streams.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strand.h"
#include "jetstream/upgrade/keep_memory.h"

namespace martlet::jetstream {
namespace {

// A stream that this server has had on its own, under a name that the cluster has given away.
void SetAside(Strand& strand) {
  Stream& stream = *strand.stream;
  const StreamFiles* const files = stream.storage().files();
  const OfflineStream offline = {
      .id = files != nullptr ? files->id() : stream.Label(),
      .reason = "the cluster has another stream '" + stream.Label() +
                "'; move this directory away while the server is stopped"};
  strand.committer().Close();
  if (files != nullptr) strand.engine.directory.offline().Set(offline);
  strand.host.Report(base::LogLevel::kError, offline.Describe());
  stream.account().Unload(stream);
}

class ReplicaSync {
 public:
  ReplicaSync(Cluster& cluster, Strand& strand)
      : cluster_(cluster),
        strand_(strand),
        key_{strand.account_name, strand.name},
        assignment_(cluster.state().Find(key_)),
        peer_(assignment_ == nullptr ? nullptr : assignment_->On(cluster.self())) {}

  Synced Run() {
    if (!ReplicaOf(strand_)) ResumeReplica(cluster_, strand_);
    if (ReplicaOf(strand_) && LacksJetStream(strand_.engine, key_.account)) {
      cluster_.syncs().ReportOnce(key_, "JetStream cannot serve '" + key_.Label() +
                                            "': its account is missing here or has no JetStream");
    }
    if (!cluster_.shared_meta().view().has_state)
      return ReplicaOf(strand_) ? Synced::kLater : Later();
    if (ReplicaOf(strand_)) {
      const Synced synced = FollowWith(*ReplicaOf(strand_));
      if (ReplicaOf(strand_)) return synced;
    }
    // An older state may list a member that this server has removed since, and must not run again.
    if (!cluster_.shared_meta().view().is_current) return Later();
    if (strand_.stream != nullptr) {
      if (IsNameFree()) return Register(strand_.stream->config(), strand_.stream->created_ns());
      if (IsSeed() && assignment_->created_ns == strand_.stream->created_ns()) return Adopt();
      SetAside(strand_);
    }
    return peer_ == nullptr ? Synced::kDone : Create();
  }

 private:
  bool IsNameFree() const { return assignment_ == nullptr || IsStreamLost(cluster_, *assignment_); }
  Synced Later() const {
    return strand_.stream != nullptr && IsNameFree() ? Synced::kUnregistered : Synced::kLater;
  }
  bool IsFirst() const {
    return peer_ != nullptr && std::ranges::count(assignment_->first, peer_->member) > 0;
  }
  bool IsSeed() const { return IsFirst() && assignment_->seeded; }

  Synced Register(const StreamConfig& config, int64_t created_ns) {
    cluster_.notes().SendToMetaLeader(note::Register{key_.account, created_ns, config});
    return Synced::kUnregistered;
  }

  Synced Failed(const char* what) {
    const std::string error = strand_.disk->error();
    cluster_.syncs().ReportOnce(key_, "JetStream cannot " + std::string(what) +
                                          " the replica of '" + key_.Label() + "': " + error);
    return Synced::kLater;
  }

  // With the member that the assignment names, at the place where that begins.
  ReplicaRecord Named(ReplicaRecord head) const {
    head.member = {.group = assignment_->group, .id = peer_->member};
    if (IsFirst()) head.member.set_position({1, 1, {assignment_->first, {}}});
    head.revision = assignment_->revision;
    head.meta_group = cluster_.shared_meta().view().group;
    return head;
  }

  bool IsListedAsReplaced() const {
    return assignment_ != nullptr &&
           std::ranges::count(assignment_->replaced_stores, cluster_.self()) > 0;
  }

  // Whether this store was removed or replaced while it had these files.
  bool WasGivenUp(const Replica& replica) const {
    const ServerRecord* const own = cluster_.state().FindServer(cluster_.self());
    return replica.store().files() != nullptr &&
           (own == nullptr || own->removed_ns != 0 ||
            own->joined_revision > replica.store().head().revision || IsListedAsReplaced());
  }

  Synced FollowWith(Replica& replica) {
    const ReplicaRecord& head = replica.store().head();
    const GroupId meta_group = cluster_.shared_meta().view().group;
    const bool is_rescued = head.meta_group != meta_group;
    if (is_rescued ? meta_group < head.meta_group : cluster_.state().revision() < head.revision) {
      return Synced::kLater;
    }
    const bool is_same =
        assignment_ != nullptr && assignment_->created_ns == replica.store().created_ns();
    const bool was_given_up = WasGivenUp(replica);
    const bool has_messages = replica.LastLoggedSequence() > 0;
    if (is_same && was_given_up) {
      if (assignment_->group != head.member.group && !IsSeed() && has_messages)
        return MoveAside(replica);
      if (peer_ == nullptr && assignment_->has_lost_quorum()) return Synced::kLater;
    }
    // Without its log it can never lead, and so never register the stream. It would only block the
    // name.
    if (is_rescued && !is_same && !replica.group().failure().empty())
      return cluster_.shared_meta().view().is_current ? GiveUp(replica) : Synced::kLater;
    // A rescued meta group may have forgotten what its predecessor decided last.
    if (is_rescued && assignment_ == nullptr) {
      if (replica.leads()) Register(replica.store().config(), replica.store().created_ns());
      return Synced::kLater;
    }
    if (is_rescued && (!is_same || assignment_->revision < head.revision)) {
      cluster_.syncs().ReportOnce(key_, "The rescued meta group does not know this replica of '" +
                                            key_.Label() + "', so it stays as it is");
      return Synced::kLater;
    }
    // A backup has replaced it, or whoever has deleted it may have seen only an empty successor.
    if (!is_same && was_given_up && has_messages &&
        (IsListedAsReplaced() || !replica.has_other_voters()))
      return MoveAside(replica);
    const bool begins_anew = is_same && assignment_->group != head.member.group &&
                             ((IsFirst() && !assignment_->seeded) ||
                              assignment_->config.storage != replica.store().config().storage);
    if (!is_same || peer_ == nullptr || begins_anew) {
      if (!is_same && assignment_ != nullptr && !assignment_->replaced_stores.empty()) {
        replica.store().offload().LeaveClaims();
      }
      if (!replica.Remove(!is_same)) return Failed("remove");
      strand_.DropMember();
      strand_.engine.awaiting.WakeAll();
      return Synced::kDone;
    }
    // A copy would keep its messages, although the leader has others under their sequences.
    if (replica.group().is_contradicted()) return GiveUp(replica);
    if (assignment_->group != head.member.group || peer_->member != head.member.id) {
      return Rejoin(replica);
    }
    if (!replica.group().failure().empty()) {
      ReportLostLog(replica);
      cluster_.notes().SendToMetaLeader(note::Lost{key_, peer_->member, true});
      return Synced::kLater;
    }
    // The stream has waited for this store, so a later deletion means these messages.
    if (was_given_up)
      replica.store().head().revision = std::max(head.revision, assignment_->revision);
    replica.OnAssignment(meta_group);
    return Synced::kDone;
  }

  void ReportLostLog(const Replica& replica) {
    std::string line =
        "JetStream stream '" + key_.Label() + "' has lost its log: " + replica.group().failure();
    if (assignment_->peers.size() == 1) {
      line += ". It has no other replica, so any messages after sequence " +
              std::to_string(replica.store().head().totals.last_sequence) +
              " are lost, and their sequences are used again";
    }
    cluster_.syncs().ReportOnce(key_, line);
  }

  Synced GiveUp(Replica& replica) {
    if (replica.store().files() != nullptr) return MoveAside(replica);
    replica.Report(base::LogLevel::kError, "is dropped here: " + replica.group().failure());
    if (!replica.Remove(/*stream_is_deleted=*/false)) return Failed("remove");
    strand_.DropMember();
    return Synced::kDone;
  }

  // The stream went on without this store, which may have messages that no other one had.
  Synced MoveAside(Replica& replica) {
    if (!replica.MoveAside()) return Failed("set aside");
    replica.Report(base::LogLevel::kError,
                   "has gone on without this store, whose messages up to sequence " +
                       std::to_string(replica.store().head().totals.last_sequence) +
                       " are now in martlet/replaced/" + replica.store().files()->id() +
                       ". To read them, move that into martlet/streams of a stopped single server");
    strand_.DropMember();
    return Synced::kDone;
  }

  Synced Rejoin(Replica& replica) {
    if (IsSeed()) replica.ApplyWholeLog();
    // A manifest tells by itself whether the lost members have gone further.
    if (OffloadState& offload = replica.store().offload(); IsSeed() && !offload.folder().manifest)
      offload.LeaveClaims();
    ReplicaRecord head = replica.store().head();
    // The lost members may have answered more than this one holds.
    if (IsSeed() && head.reserved != 0) head.must_skip = true;
    // The old group may have had messages under sequences that the new one gives to others.
    if (assignment_->group != head.member.group) head.damaged = !IsSeed();
    return replica.Rejoin(Named(std::move(head))) ? Synced::kDone : Failed("renew");
  }

  Synced Create() {
    if (assignment_->in_memory() && peer_->run != cluster_.run()) return Synced::kDone;
    const auto offline = strand_.engine.directory.offline().Find(key_.account, key_.name);
    if (offline) return Synced::kLater;
    if (IsSeed() || peer_->started) {
      cluster_.syncs().ReportOnce(
          key_, "JetStream finds no files for its replica of '" + key_.Label() + "'");
      cluster_.notes().SendToMetaLeader(note::Lost{key_, peer_->member, false});
      return Synced::kLater;
    }
    std::unique_ptr<StreamFiles> files;
    if (!assignment_->in_memory() && strand_.disk != nullptr) {
      files = std::make_unique<StreamFiles>(*strand_.disk, strand_.NewId());
    }
    // Other members may have begun before an update, so any later version must be in an entry.
    ReplicaRecord blank;
    blank.config_version = 1;
    blank.is_blank = true;
    blank.redeclared_ns = assignment_->redeclared_ns();
    auto store =
        std::make_unique<ReplicaStore>(strand_,
                                       StreamRecord{key_.account, assignment_->created_ns,
                                                    assignment_->config, Named(std::move(blank))},
                                       std::move(files));
    store->head().totals = LogTotals::Of(store->log()->state());
    if (store->files() != nullptr && (!store->files()->Make() || !store->Save(true))) {
      const Synced failed = Failed("create");
      if (assignment_->peers.size() == 1) RefusePerformed(cluster_, strand_, strand_.disk->error());
      store->files()->Remove();
      return failed;
    }
    strand_.SetMember(std::make_unique<Replica>(cluster_, strand_, std::move(store)));
    return Synced::kDone;
  }

  // In place: one checkpoint turns the files of a stream into those of a replica.
  Synced Adopt() {
    Stream& stream = *strand_.stream;
    stream.jobs().Finish();
    stream.waiting_answers().End();
    const StreamFiles* const old_files = stream.storage().files();
    if (old_files != nullptr && (!strand_.committer().Close() || !strand_.engine.keeper->Close())) {
      return Failed("begin");
    }
    StreamRecord record = {key_.account, stream.created_ns(), stream.config(), Named({}),
                           stream.storage().offload().Record()};
    record.replica->totals = LogTotals::Of(stream.log().state());
    record.replica->sources = stream.storage().positions().Records();
    for (const auto& [name, consumer] : stream.consumers()) {
      record.replica->consumers.push_back(consumer->Record());
    }
    std::unique_ptr<StreamFiles> files;
    if (old_files != nullptr) {
      files = std::make_unique<StreamFiles>(*strand_.disk, old_files->id());
      if (!files->Load()) return Failed("begin");
      if (!files->Save(record)) {
        // One copy may say that it is a replica, so the stream must not change any more.
        const Synced failed = Failed("begin");
        Leadership::Unload(strand_);
        strand_.engine.loader->RetryLater({.id = files->id(),
                                           .account = key_.account,
                                           .name = key_.name,
                                           .reason = strand_.disk->error()});
        return failed;
      }
      files->RemovePlainParts();
    }
    std::shared_ptr<store::MessageLog> log = stream.storage().shared_log();
    RecentIds ids;
    ids.AddChunks(stream.recent_ids().TakeChunks());
    std::unique_ptr<IdFiles> id_files = stream.storage().TakeIdFiles();
    Leadership::Unload(strand_);
    // Or it would rely on the journal for the writes whose sync has failed.
    if (files != nullptr) log->LeaveJournal();
    auto store = std::make_unique<ReplicaStore>(strand_, std::move(record), std::move(files),
                                                std::move(log));
    store->ids().Take(ids, std::move(id_files));
    strand_.SetMember(std::make_unique<Replica>(cluster_, strand_, std::move(store)));
    return Synced::kDone;
  }

  Cluster& cluster_;
  Strand& strand_;
  const StreamKey key_;
  const std::shared_ptr<const Assignment> assignment_;
  const Peer* const peer_;
};

}  // namespace

Synced SyncReplica(Cluster& cluster, Strand& strand) { return ReplicaSync(cluster, strand).Run(); }

std::string LoadReplica(Cluster& cluster, Strand& strand, StreamRecord record,
                        std::unique_ptr<StreamFiles> files) {
  if (!cluster.is_started()) return "the log of the cluster cannot be read";
  if (!strand.engine.directory.log_placement().IsOn(record.replica->member.group,
                                                    strand.engine.shard)) {
    return "another stream shard has its log, because it could not be read at the start: restart "
           "the server";
  }
  // A crash has interrupted the exchange of a damaged replica for its copy.
  if (ReplicaOf(strand)) {
    const auto rank = [](const ReplicaRecord& head) {
      return std::tuple(head.revision, head.member.index, !head.damaged);
    };
    const ReplicaStore& other = ReplicaOf(strand)->store();
    const bool is_better = rank(*record.replica) > rank(other.head()) &&
                           !ReplicaOf(strand)->leads() && other.files() != nullptr;
    if (!(is_better ? other.files()->Remove() : files->Remove())) return strand.disk->error();
    if (!is_better) return {};
    strand.DropMember();
  }
  // After a failed sync only the page cache has the newer copy, and the log is about to rely on it.
  if (!files->copies_agree() && !files->SaveOnce(record)) return strand.disk->error();
  KeptStream* const kept = FindKept(strand, record);
  if (kept != nullptr) ResumeConsumers(*kept, record);
  auto store = std::make_unique<ReplicaStore>(strand, std::move(record), std::move(files));
  if (kept != nullptr) ResumeIds(*kept, *store);
  if (!store->Load()) return strand.disk->error();
  // Other replicas know better which messages were removed, and need no bucket for it.
  if (store->head().member.voters.size() == 1) {
    std::string waits = strand.engine.offload->rebuilder.Check(
        store->files()->id(), store->offload(), *store->log(), store->lost_at_load());
    if (!waits.empty()) return waits;
  }
  if (kept != nullptr) ForgetKept(strand);
  if (strand.stream != nullptr) SetAside(strand);
  strand.SetMember(std::make_unique<Replica>(cluster, strand, std::move(store)));
  cluster.syncs().WantSync(ReplicaOf(strand)->key());
  return {};
}

}  // namespace martlet::jetstream
