#include "jetstream/replication/replica/replica.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "jetstream/account.h"
#include "jetstream/offload/shard_offload.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/simulator_hook.h"
#include "jetstream/strand.h"
#include "jetstream/stream/durability.h"

namespace martlet::jetstream {

Replica::Replica(Cluster& cluster, Strand& strand, std::unique_ptr<ReplicaStore> store,
                 std::optional<std::string_view> exported)
    : files(*this, cluster, strand),
      damage(*this, cluster, strand),
      erasure(*this, cluster, strand),
      ids(*this, cluster, strand),
      fetches(*this, cluster, strand),
      pulls(*this, cluster, strand),
      watch(*this, cluster, strand),
      reads(*this, cluster, strand),
      relay(*this, cluster, strand),
      dropped(*this, cluster, strand),
      leadership(*this, cluster, strand),
      members(*this, cluster, strand),
      succession(*this, cluster, strand),
      outgoing(*this, cluster, strand),
      incoming(*this, cluster, strand),
      sender(*this, cluster, strand),
      receiver(*this, cluster, strand),
      cluster_(cluster),
      strand_(strand),
      key_{strand.account_name, strand.name},
      store_(std::move(store)) {
  cluster_.replicas().Add(*this);
  List();
  store_->CountUsage(true);
  ids.Start();
  OpenGroup(exported);
}

Replica::~Replica() {
  incoming.End();
  cluster_.replicas().Remove(*this);
  const bool may_return = has_files() && store_->files()->is_removal_unsynced();
  if (may_return) cluster_.replicas().ForgetAfterSync(group_->id(), group_->self());
  cluster_.node().Close(*group_, is_removed_ && !may_return);
  strand_.engine.directory.CatalogOf(key_.account).Unlist(key_.name);
}

uint64_t Replica::now() const { return strand_.timers.now(); }

void Replica::Report(base::LogLevel level, const std::string& text) const {
  strand_.host.Report(level, "JetStream stream '" + key_.Label() + "' " + text);
}

void Replica::List() {
  strand_.engine.directory.CatalogOf(key_.account).List(store_->config(), store_->declared_ns());
}

void Replica::OpenGroup(std::optional<std::string_view> exported) {
  const MemberRecord& member = store_->head().member;
  group_ = &cluster_.node().Open({.id = member.group,
                                  .self = member.id,
                                  .start = member.position(),
                                  .in_memory = store_->files() == nullptr,
                                  .on_change = [this] { OnGroupChanged(); },
                                  .exported = exported,
                                  .lay_out =
                                      [this](const raft::Entry& entry, raft::Payload& payload) {
                                        payload.is_read_soon = leads() && store_->consumers() > 0;
                                        return store_->LayOut(entry, payload);
                                      },
                                  .loss_mark = LossMark()});
  is_malformed_ = false;
  damage.OnGroupOpened();
  erasure.OnGroupOpened();
  watch.OnGroupOpened();
  dropped.OnData(group_->applied().term);
  sender.OnGroupOpened();
  receiver.OnGroupOpened();
  UpdateEligibility();
  Poke();
}

TransferAction Replica::CheckTransfer(const Incoming& message, const Arrival& arrival) {
  if (!arrival.reaches_successor || !transfers()) return TransferAction::kHandle;
  return outgoing.is_active() ? outgoing.Check(message, arrival) : incoming.Check(message, arrival);
}

std::vector<GroupMember::NamedMember> Replica::AllMembers() const {
  const raft::Members& known = group_->applied().members;
  std::vector<NamedMember> all;
  for (const std::vector<MemberId>* const ids_of_kind : {&known.voters, &known.learners}) {
    for (const MemberId one : *ids_of_kind)
      all.push_back({one, cluster_.state().NameOf(raft::ServerOf(one))});
  }
  return all;
}

RoomLevel Replica::PeersRoom() const {
  RoomLevel worst = RoomLevel::kEnough;
  for (const MemberId voter : group_->applied().members.voters) {
    const ServerId server = raft::ServerOf(voter);
    const note::Status* const status = cluster_.servers().StatusOf(server);
    if (status != nullptr && server != cluster_.self() && cluster_.servers().IsOnline(server))
      worst = std::max(worst, status->offload_room);
  }
  return worst;
}

void Replica::Poke() {
  poked_ = true;
  waiting_.WakeAll();
  strand_.WantWork();
}

void Replica::OnTimer() { strand_.WantWork(); }

void Replica::OnGroupChanged() {
  // Followers apply many entries in one turn: nobody waits for them.
  constexpr uint64_t kApplyMs = 20;
  waiting_.WakeAll();
  if (watch.OnGroupChanged()) {
    cluster_.replicas().OnLeaderChanged(*this);
    if (leadership.is_replaced()) strand_.ResumeSenders();
    return Poke();
  }
  // Not in a turn, which may be waiting for the disk.
  const bool holds = leads() && leadership.Holds();
  const bool has_room = holds && leadership.pipeline().Release();
  const bool is_idle_leader = group_->is_leader() && !leads();
  if (is_idle_leader || (leads() && (!holds || group_->has_next())) ||
      (has_room && leadership.pipeline().due() != kNotDue) || !group_->failure().empty() ||
      (group_->needs_copy() && !receiver.is_copying() && !receiver.awaits_slot().linked()) ||
      (group_->wants_checkpoint() && files.failure().empty()) || erasure.has_news()) {
    return Poke();
  }
  if (leads() || !group_->has_next() || (timer_.armed() && timer_at_ <= now() + kApplyMs)) return;
  timer_at_ = now() + kApplyMs;
  FollowAt(timer_at_);
  strand_.engine.timers.Arm(timer_, kApplyMs);
}

bool Replica::awaits_rescued_meta() const {
  const MetaView meta = cluster_.shared_meta().view();
  return !meta.has_state && store_->head().meta_group < meta.group;
}

uint64_t Replica::LastLoggedSequence() const {
  const auto entries = group_->Unapplied();
  const uint64_t applied = store_->head().totals.last_sequence;
  return entries.empty() ? applied
                         : std::max(applied, TotalsOf(entries.back()->data).last_sequence);
}

std::string Replica::Unfitness() const {
  if (!cluster_.is_ready()) return "waits for the first stream shard";
  if (awaits_rescued_meta()) return "waits for the state of the rescued meta group";
  if (cluster_.rejoin().is_outside()) return "waits for this server to join the cluster again";
  if (!group_->failure().empty()) return "has lost its log: " + group_->failure();
  if (is_malformed_) return "has an entry that this release cannot read";
  if (!files.failure().empty()) return "cannot use its files: " + files.failure();
  if (cluster_.disk().hangs() && store_->files() != nullptr && has_other_voters())
    return "waits for its disk";
  if (store_->head().damaged && has_other_voters() && !damage.stands_for_election())
    return "is being repaired" + damage.repair.Obstacle();
  if (group_->needs_copy() || receiver.to_install() || group_->applied().index == 0)
    return "is not current";
  const Account* const account = strand_.engine.find_account(key_.account);
  if (account == nullptr || !account->enabled()) return "belongs to an account without JetStream";
  return {};
}

// A leader that is about to stop hands over in its turn, so that no entry is in doubt. So does a
// successor whose leader has already stopped serving, and the first leader of a new stream: once it
// is elected, only it has the request to answer.
void Replica::UpdateEligibility() {
  const bool is_fit = Unfitness().empty();
  group_->SetEligible(is_fit && (!cluster_.hands_over() || leads() || incoming.is_active() ||
                                 !has_other_voters() || cluster_.performed().Has(key_)));
  cluster_.replicas().SetFit(group_->id(), is_fit);
  group_->holding.Allow(AnswersWhenHeld(strand_.settings, config()));
}

void Replica::BeginTurn() {
  poked_ = false;
  leadership.BeginTurn();
  if (leads() && !leadership.Holds()) return leadership.Resign();
  incoming.Work();
  leads() ? ApplyCommitted() : Follow();
  if (outgoing.is_frozen()) return;
  outgoing.Follow();
  if (leads()) return leadership.FollowConfig();
  relay.Follow();
  reads.Offer();
}

void Replica::Follow() {
  follow_at_ = kNotDue;
  if (strand_.engine.closes || !files.Recover()) return;
  if (!group_->failure().empty()) return cluster_.syncs().WantSync(key_, true);
  if (receiver.to_install()) receiver.Install();
  if (!receiver.is_copying()) {
    ApplyCommitted();
    if (!store_->is_loaded()) return;
    damage.CheckTotals();
  }
  receiver.Continue();
  if (!receiver.is_copying()) {
    ids.Continue();
    ScanDeadlines();
  }
  watch.Check();
  leadership.TryToBegin();
}

// As the leader does, so that it could take over without reading blocks.
void Replica::ScanDeadlines() {
  constexpr int64_t kLongestNs = 3600 * kSecondNs;
  const store::LogDeadlines* const ttls = store_->log()->deadlines();
  if (ttls == nullptr || !store_->is_loaded() || ttls->scan_at() == kNever) return;
  const int64_t now_ns = strand_.now();
  // It waits for the leader's removals, or a backlog would be listed whole.
  if (ttls->first_listed().time_ns < now_ns - kSecondNs) return;
  if (ttls->scan_at() <= now_ns && now() >= scans_not_before_) {
    const std::vector<uint64_t> unread =
        store_->log()->ScanDeadlines(now_ns, now_ns + kReadRetryNs);
    if (store::StoredMessage message; !unread.empty()) {
      scans_not_before_ = now() + kReadRetryNs / kMillisecondNs;
      (void)reads.Read(unread.front(), message);  // which has damage repaired
    }
    files.PlanCheckpoint();  // rows may be outdated
  }
  const int64_t wait_ns = std::clamp(ttls->scan_at(), now_ns, now_ns + kLongestNs) - now_ns;
  FollowAt(
      std::max(scans_not_before_, now() + 1 + static_cast<uint64_t>(wait_ns / kMillisecondNs)));
}

void Replica::ApplyCommitted() {
  constexpr uint64_t kSaveObjectsMs = 2000;  // blocks keep their bodies until then
  bool changes_messages = false;
  while (group_->has_next() && !is_malformed_ &&
         (leads() ? leadership.Holds() : files.failure().empty())) {
    SIMULATOR_CHECK(!receiver.to_install());  // the store is ahead of the group then
    std::shared_ptr<const raft::Entry> entry = group_->Next();
    watch.OnApplied(entry->index);
    if (entry->kind == raft::Entry::Kind::kMembers) {
      members.OnMembersChanged();
      cluster_.replicas().OnLeaderChanged(*this);
    }
    files.PlanCheckpoint();
    if (entry->kind != raft::Entry::Kind::kData) continue;
    if (group_->holding.IsFirst(*entry)) {
      store_->OnTermBegun(/*may_have_lost=*/!entry->data.empty());
      continue;
    }
    dropped.OnData(entry->term);
    // A Stream begins only when all entries of earlier leaders are applied.
    const bool is_own = leads();
    CHECK(!is_own || entry->term == group_->term());
    if (is_own) leadership.pipeline().OnApplied(*entry);
    changes_messages |= is_own && store_->has_uncommitted();
    const uint64_t config_version = store_->head().config_version;
    const uint64_t erased_index = store_->head().erased_index;
    if (!store_->Apply(std::move(entry), is_own, group_->TakePayloadFile())) {
      is_malformed_ = true;
      Report(base::LogLevel::kError, "has an entry that this release cannot read");
    }
    if (!store_->is_loaded()) files.NoteDisk(false);
    if (store_->head().config_version != config_version) List();
    if (!store_->offload().is_saved()) files.SaveBy(now() + kSaveObjectsMs);
    if (store_->head().erased_index != erased_index) erasure.OnApplied();
    if (!leads() && store_->wants_write()) files.NoteDisk(store_->Write());
  }
  // Followers that answer reads should not learn of the commit only with the next tick.
  if (changes_messages && strand_.settings.options.replica_reads && store_->config().allow_direct)
    group_->BeginRead();
}

void Replica::Commit() {
  if (reads.TakeMisread()) strand_.outbox.Discard();
  if (!leads() && damage.RepairsBadBlock()) strand_.outbox.Discard();
  if (leads()) leadership.Commit();
  if (leads() && (files.needs_clean_log() || store_->is_undo_full())) leadership.Flush();
  if (!leads()) strand_.outbox.Open();
  if (strand_.engine.closes) return;
  files.Keep();
  erasure.Work();
}

// Copies, changes of members and hand-overs take a log that has only committed entries.
void Replica::Maintain() {
  if (leads()) leadership.EndPullsAtShutdown();
  const bool follows_members = now() >= members.due() && !outgoing.is_active();
  if (leads() && (sender.has_requests() || follows_members || succession.is_wanted()))
    leadership.FlushAtEndOfTurn();
  if (strand_.engine.closes) return;
  if (!files.failure().empty()) damage.LeaveRepairToOthers();
  sender.ServeAll();
  if (leads() && follows_members && !has_pending()) members.Follow();
  if (leads()) outgoing.is_active() ? outgoing.Work() : succession.TryHandOver();
}

uint64_t Replica::ForgetOldIds() {
  constexpr int64_t kLongestNs = 3600 * kSecondNs;
  RecentIds& recent = store_->ids().recent();
  if (recent.empty()) return kNotDue;
  const int64_t window_ns = store_->config().duplicate_window_ns;
  const int64_t old_ns = After(strand_.now(), -window_ns);
  recent.ForgetUpTo(old_ns, kSliceSteps);
  store_->ids().RemoveOldFiles();
  if (!recent.empty() && recent.oldest().time_ns <= old_ns) return now() + 1;
  return now() +
         static_cast<uint64_t>(std::clamp(window_ns, kSecondNs, kLongestNs) / kMillisecondNs);
}

void Replica::EndTurn() {
  dropped.Work();
  Commit();
  Maintain();
  if (!leads()) strand_.outbox.Open();
  store_->EndTurn();
  if (strand_.engine.closes) return;
  SIMULATOR_CHECK(leads() || !store_->has_uncommitted());
  store_->CountUsage(!leads() && store_->is_loaded());
  UpdateEligibility();
  const uint64_t of_members = outgoing.is_active() ? kNotDue : members.due();
  const uint64_t of_role = leads() ? std::min(leadership.pipeline().due(), of_members) : follow_at_;
  const uint64_t due = std::min({of_role, is_malformed_ ? kNotDue : files.due(), sender.due(),
                                 ForgetOldIds(), pulls.Work(), dropped.due()});
  if (due == kNotDue || (timer_.armed() && timer_at_ <= due)) return;
  timer_at_ = due;
  strand_.engine.timers.Arm(timer_, due - std::min(due, now()));
}

bool Replica::has_work() { return poked_ || (leads() && now() >= leadership.pipeline().due()); }

void Replica::OnConsumerDeleted(std::string_view name, bool /*is_durable*/) {
  entry_->AddDeletion(name);
  pulls.OnDeleted(name);
}

bool Replica::Close() {
  if (leads()) leadership.Resign();
  incoming.End();
  receiver.End();
  damage.repair.End();
  if (store_->has_uncommitted() || !store_->is_loaded() || !files.Save()) return false;
  // Otherwise the next start would, for one stream after the other.
  if (store_->files() != nullptr) store_->files()->MakeCopiesAgree();
  if (OnSimulatedClose != nullptr) OnSimulatedClose(*store_);
  return true;
}

void Replica::OnAssignment(GroupId meta_group) {
  store_->head().meta_group = meta_group;
  leadership.OnAssignment();
  members.OnAssignment();
  if (leads()) Poke();
}

void Replica::ApplyWholeLog() {
  if (leads()) leadership.Resign();
  if (!store_->is_loaded() || is_malformed_ || receiver.is_copying() || receiver.to_install())
    return;
  for (auto& entry : group_->Unapplied()) {
    if (!store_->Apply(std::move(entry), false)) break;
  }
  List();
}

bool Replica::MoveAside() {
  ApplyWholeLog();
  receiver.End();
  damage.repair.End();
  StreamRecord plain = {key_.account, store_->declared_ns(), store_->config()};
  plain.config.replicas = 1;
  plain.offload = store_->offload().Record();
  // It has no consumers, so no other retention would keep its messages.
  plain.config.retention = Retention::kLimits;
  is_removed_ = store_->is_loaded() && store_->Save(false) && store_->files()->SetAside(plain);
  return is_removed_;
}

bool Replica::Rejoin(ReplicaRecord head) {
  // The log forgets the votes of the present member.
  SIMULATOR_CHECK(head.member.group != group_->id() || head.member.id != group_->self());
  if (leads()) leadership.Resign();
  receiver.End();
  if (!store_->is_loaded()) return false;
  std::swap(store_->head(), head);
  if (!store_->Save(true)) {
    store_->head() = std::move(head);
    return false;
  }
  reads.Stop();
  relay.End();
  incoming.End();
  cluster_.replicas().SetFit(group_->id(), true);
  cluster_.node().Close(*group_, true);
  OpenGroup();
  cluster_.replicas().OnLeaderChanged(*this);
  return true;
}

bool Replica::Remove(bool stream_is_deleted) {
  receiver.End();
  damage.repair.End();
  if (stream_is_deleted && (store_->config().offloads() || !store_->offload().empty())) {
    // Its latest claim may be among the entries that a start has not applied yet.
    if (!leads()) ApplyWholeLog();
    strand_.engine.offload->remover.Add(store_->offload());
  }
  if (store_->files() != nullptr && !store_->files()->Remove()) return false;
  is_removed_ = true;
  // No later erasure asks this server, so its log must not keep the messages. A deleted stream may
  // have moved to another cluster, which a replica that is behind cannot tell.
  if (!stream_is_deleted || strand_.engine.settings.shares_streams()) group_->DrainLog();
  if (!leads()) return true;
  // The other members go too, so what is in flight may never be committed.
  stream_is_deleted ? leadership.TellDeletion() : cluster_.performer().Discard(strand_);
  leadership.StopStream();
  return true;
}

}  // namespace martlet::jetstream
