#include "jetstream/replication/replica/leadership.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "jetstream/account.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/former_followers.h"
#include "jetstream/replication/replica/piece_merge.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strand.h"
#include "jetstream/stream/stream.h"
#include "jetstream/upgrade/engine_handover.h"

namespace martlet::jetstream {

bool Leadership::Holds() const {
  return replica_.group().is_leader() && replica_.group().term() == leading_term_ &&
         replica_.group().failure().empty() && !strand_.engine.closes && !replica_.is_malformed() &&
         replica_.files.failure().empty() && !replica_.store().head().damaged &&
         !replica_.watch.is_stuck() && !replica_.awaits_rescued_meta() &&
         !cluster_.rejoin().is_outside() && strand_.stream->account().enabled();
}

bool Leadership::MayBeSuperseded() {
  if (const uint64_t time = cluster_.rejoin().LeadsNotBefore(); replica_.now() < time) {
    replica_.FollowAt(time);
    return true;
  }
  // It is about to be set aside, or the disk has refused that.
  const auto assignment = cluster_.state().Find(replica_.key());
  return assignment != nullptr && assignment->group != replica_.group().id() &&
         assignment->revision > replica_.store().head().revision &&
         std::ranges::count(assignment->replaced_stores, cluster_.self()) > 0;
}

void Leadership::TryToBegin() {
  // Only an entry of its own term shows that it has applied all that was ever committed. And one
  // that it gave up waiting for may be committed yet.
  if (!replica_.group().is_leader() || replica_.group().applied().term != replica_.group().term() ||
      replica_.group().applied().index != replica_.group().last_index())
    return;
  if (IsDeleted() || replica_.succession.AwaitsTransfer() || replica_.watch.AwaitsFence()) return;
  if (!replica_.store().has_expected_totals())
    replica_.damage.Note("differs from what its group has committed");
  if (!replica_.Unfitness().empty() || replica_.watch.is_stuck() || MayBeSuperseded()) return;
  if (replica_.store().head().damaged &&
      !replica_.files.NoteDisk(replica_.store().ids().ForgetLost()))
    return;
  CHECK(!replica_.leads() && pipeline_ == nullptr);
  CHECK(!replica_.store().has_uncommitted());  // of an earlier term
  SIMULATOR_CHECK(replica_.store().is_loaded());
  SIMULATOR_CHECK(!replica_.outgoing.is_active());
  const uint64_t term = replica_.group().term();
  replica_.receiver.End();
  ReplicaRecord& head = replica_.store().head();
  pipeline_ = std::make_unique<CommitPipeline>(strand_, replica_.group(), replica_.store());
  replica_.RecordInto(&pipeline_->entry());
  if (std::exchange(head.damaged, false)) AcceptLoss();
  replica_.store().CountUsage(false);
  replica_.relay.OnLeading();
  leading_term_ = term;
  is_deleted_ = false;
  is_newly_elected_ = replica_.has_other_voters();
  leads_since_ns_ = strand_.ReadClock();
  config_version_ = head.config_version;
  replica_.watch.OnLeadershipBegun();
  RecentIds& ids = replica_.store().ids().recent();
  ids.IndexAll();
  strand_.earlier_ids = &ids;
  strand_.earlier_ids_from = replica_.ids.known_from();
  // A store that 0.2.0 has written may lack it.
  if (const auto assignment = cluster_.state().Find(replica_.key());
      assignment != nullptr && assignment->group == replica_.group().id() &&
      assignment->redeclared_ns() != 0)
    head.redeclared_ns = assignment->redeclared_ns();
  StreamRecord record = replica_.store().Record();
  record.created_ns = replica_.store().declared_ns();
  replica_.incoming.BeforeLeading(record);
  strand_.records_pulls = replica_.has_other_voters();
  replica_.dropped.OnLeading();
  replica_.erasure.OnLeading();
  const std::string error = strand_.engine.find_account(replica_.key().account)
                                ->Lead(strand_, std::move(record), replica_.store().log());
  replica_.reads.Stop();  // only now, so that a direct get always finds a subscriber
  if (!error.empty()) {
    Resign();
    replica_.files.NoteDisk(false);
    return;
  }
  if (head.must_skip) SkipReserved();
  replica_.damage.ShowLoss();
  // For Nats-Expected-Last-Msg-Id, if that message has gone.
  if (!ids.empty()) {
    const RecentIds::Id last = ids.newest();
    strand_.stream->RecallRemovedId(last.text, last.sequence, last.time_ns);
  }
  replica_.incoming.OnLeading();
  cluster_.router().OnLeading(replica_.key(), replica_.incoming.is_active());
  replica_.fetches.Replay();
  replica_.pulls.OnLeading(replica_.incoming.is_active());
  strand_.engine.handover->Resume(*strand_.stream);
  if (replica_.has_other_voters()) {
    strand_.host.Report(base::LogLevel::kInfo,
                        "JetStream cluster new stream leader for '" + replica_.key().Label() + "'");
  }
  if (head.is_blank) RestoreDurables();
  AdviseLeader(cluster_, replica_);
  replica_.OnAssignment(head.meta_group);
  replica_.succession.Rebalance();
  cluster_.replicas().OnLeaderChanged(replica_);
}

void Leadership::Record(const RequestRecord& record, bool needs_entry) {
  if (pipeline_ == nullptr) return;
  pipeline_->entry().AddRequest(record);
  if (needs_entry && pipeline_->entry().size() == 0) pipeline_->entry().AddTotals();
}

void Leadership::FollowConfig() {
  Stream& stream = *strand_.stream;
  stream.OfferDirectGet();
  strand_.peer_memory_level =
      cluster_.servers().MemoryLevelOf(replica_.group().id(), replica_.group().applied().members);
  strand_.peers_lack_disk = cluster_.servers().NeedsFullDisk(replica_.group().applied().members);
  if (const bool records = replica_.has_other_voters();
      std::exchange(strand_.records_pulls, records) != records) {
    for (const auto& [name, consumer] : stream.consumers()) {
      if (!consumer->config().is_push()) consumer->WantWholeSave();
    }
  }
  if (std::exchange(follows_config_, false)) {
    const auto assignment = cluster_.state().Find(replica_.key());
    voters_needed_ =
        assignment != nullptr && assignment->awaits_copies ? assignment->peers.size() / 2 + 1 : 0;
    if (assignment != nullptr && assignment->created_ns == replica_.store().created_ns() &&
        assignment->config_version > config_version_) {
      config_version_ = assignment->config_version;
      stream.jobs().Finish();
      pipeline_->entry().AddConfig(config_version_, assignment->config);
      stream.Update(assignment->config);
      stream.account().List(stream);
    }
    if (assignment != nullptr && assignment->created_ns == replica_.store().created_ns())
      DeleteConsumersOfFormerFollowers(cluster_.state(), *assignment, stream, strand_.followers());
  }
  for (note::Request& request :
       cluster_.performed().Take(strand_, replica_.key(), config_version_)) {
    if (replica_.incoming.WasAnswered(request)) continue;
    replica_.outgoing.OnAnswered(request);
    AnswerPerformed(stream, std::move(request));
  }
}

bool Leadership::Propose(bool at_once) {
  if (replica_.damage.RepairsBadBlock() || !Holds()) return false;
  EntryBuilder& entry = pipeline_->entry();
  entry.set_eager(replica_.succession.is_wanted() || replica_.outgoing.is_frozen() ||
                  cluster_.hands_over());
  pipeline_->NoteChanges(replica_.now());
  if (!at_once && replica_.now() < pipeline_->due()) return true;
  if (!pipeline_->Propose(replica_.now(), at_once)) return false;
  if (entry.TakeDurablesChanged()) replica_.members.OnDurablesChanged();
  return true;
}

void Leadership::Await(absl::FunctionRef<bool()> is_done) {
  const uint64_t began = replica_.now();
  while (true) {
    replica_.ApplyCommitted();
    if (!Propose(true)) return Resign();
    if (is_done()) return;
    if (IsDeleted() && replica_.has_other_voters()) return Resign();
    // The majority may need a member that waits for a copy, which takes a clean log.
    if (replica_.sender.has_requests() && replica_.now() >= began + kRetryMs) return Resign();
    if (!replica_.group().has_next()) replica_.Wait();
  }
}

void Leadership::Commit() {
  replica_.ApplyCommitted();
  if (!Propose(false)) return Resign();
  if (pipeline_->is_blocked()) Await([&] { return !pipeline_->is_blocked(); });
}

void Leadership::Flush() {
  Await([&] { return pipeline_->is_empty(); });
  SIMULATOR_CHECK(!replica_.store().has_uncommitted() || strand_.engine.closes);
}

void Leadership::EndPullsAtShutdown() {
  if (!cluster_.stops() || !replica_.has_other_voters() || replica_.outgoing.is_frozen()) return;
  const std::vector<MemberId>& voters = replica_.group().applied().members.voters;
  const auto stays = [&](MemberId voter) {
    const ServerId server = raft::ServerOf(voter);
    const note::Status* const status = cluster_.servers().StatusOf(server);
    return cluster_.servers().IsReachable(server) && (status == nullptr || !status->hands_over);
  };
  if (2 * std::ranges::count_if(voters, stays) > std::ssize(voters)) return;
  // Nothing may be committed any more.
  strand_.outbox.Bypass([&] {
    for (const auto& [name, consumer] : strand_.stream->consumers())
      consumer->Finish("409 Server Shutdown", true);
  });
}

void Leadership::FlushAtEndOfTurn() {
  Await([&] {
    if (pipeline_->is_empty()) return true;
    EndPullsAtShutdown();
    return false;
  });
}

void Leadership::OnDeletionCommitted() {
  is_deleted_ = true;
  replica_.Poke();
}

bool Leadership::IsDeleted() const {
  return is_deleted_ && cluster_.state().Find(replica_.key()) == nullptr;
}

void Leadership::TellDeletion() {
  cluster_.performer().Close(strand_, replica_.group().id());
  strand_.stream->OnDeleted();
  TellAction(*strand_.stream, "DELETED", "delete");
}

void Leadership::Resign() {
  // Otherwise its successor tells.
  if (IsDeleted() && replica_.group().is_leader()) {
    strand_.outbox.Bypass([this] { TellDeletion(); });
  } else {
    if (!IsDeleted()) replica_.dropped.OnResigning();
    cluster_.performer().Discard(strand_);
  }
  for (const std::unique_ptr<Task>& task : strand_.tasks) task->OnResigned();
  StopStream();
  if (replica_.store().has_uncommitted() && !strand_.engine.closes)
    replica_.files.NoteDisk(replica_.store().RollBack());
  replica_.Poke();
}

void Leadership::Unload(Strand& strand) {
  Stream& stream = *strand.stream;
  for (const auto& [name, consumer] : stream.consumers()) consumer->Resign();
  strand.records_pulls = false;
  strand.peer_memory_level = base::MemoryLevel::kEnough;
  strand.peers_lack_disk = false;
  strand.followers().Clear();
  stream.account().Unload(stream);
}

void Leadership::StopStream() {
  SIMULATOR_CHECK(replica_.leads());
  replica_.outgoing.OnLeadershipEnded();
  replica_.incoming.End();
  leading_term_ = 0;
  replica_.dropped.OnLeadershipEnded();
  replica_.succession.OnLeadershipEnded();
  Unload(strand_);
  strand_.earlier_ids = nullptr;
  strand_.earlier_ids_from = UINT64_MAX;
  replica_.RecordInto(nullptr);
  pipeline_.reset();
  replica_.List();
}

void Leadership::AcceptLoss() {
  CHECK(!replica_.has_other_voters());  // or they would have to be asked
  ReplicaStore& own = replica_.store();
  store::LoadReport lost;
  AddGaps(own.lost_at_load(), *own.log(), lost);
  replica_.damage.GiveUp(*own.log(), std::move(lost), own.head());
  pipeline_->entry().AddTotals();
}

void Leadership::SkipReserved() {
  const store::LogState& log = replica_.store().log()->state();
  const uint64_t reserved = replica_.store().head().reserved;
  if (reserved <= log.last_sequence) return;
  base::RareState("a leader skips reserved sequences");
  replica_.Report(
      base::LogLevel::kError,
      "may have lost acknowledged messages that a majority of its replicas had not synced: "
      "it skips the sequences " +
          std::to_string(log.last_sequence + 1) + " to " + std::to_string(reserved));
  strand_.stream->SkipTo(reserved, log.last_time_ns);
}

void Leadership::RestoreDurables() {
  const auto assignment = cluster_.state().Find(replica_.key());
  if (assignment == nullptr) return;
  for (const ConsumerConfig& config : assignment->durables) {
    Consumer* consumer = nullptr;
    if (const ApiError refusal = strand_.stream->consumers().Take(config, {}, false, consumer)) {
      replica_.Report(base::LogLevel::kError,
                      "cannot get its consumer '" + config.durable + "' back: " + refusal.text);
    }
  }
}

bool Leadership::is_replaced() const { return replica_.leads() && !replica_.group().is_leader(); }

bool Leadership::awaits_copies() const {
  return replica_.group().applied().members.voters.size() < voters_needed_;
}

}  // namespace martlet::jetstream
