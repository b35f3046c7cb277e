// The node, its ticks, and the replicas on this server.
#include "jetstream/replication/cluster.h"

#include <algorithm>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/api/system_requests.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/replica.h"
#include "jetstream/replication/replica_sync.h"
#include "jetstream/strands.h"
#include "raft/shard_logs.h"

namespace martlet::jetstream {
namespace {

// The shards divide the server's memory and files.
raft::Tuning TuningFor(unsigned shards) {
  raft::Tuning tuning;
  tuning.log_bytes = std::max(tuning.log_bytes / shards, 3 * tuning.segment_bytes);
  tuning.node_kept_bytes = std::max(tuning.node_kept_bytes / shards, 2 * tuning.group_kept_bytes);
  return tuning;
}

}  // namespace

Cluster::Cluster(EngineContext& engine, const Membership& membership)
    : engine_(engine), membership_(membership), run_(engine.random.Next()) {
  if (team_.is_first()) meta_.emplace(*this);
  engine_.cluster = this;
  engine_.registry = &ClusterRegistry();
  // A feed of one server must not be taken for that of another, or of an earlier run.
  engine_.feeds_made = engine_.random.Next() >> 1U;
  engine_.strands->Of({}, kMetaStrand).Stay();
  // Servers that tick together would often split their votes.
  engine_.timers.Arm(tick_timer_, 1 + engine_.random.Below(raft::Node::kTickMs));
}

Cluster::~Cluster() {
  engine_.cluster = nullptr;
  engine_.registry = &LocalRegistry();
}

void Cluster::Start() {
  const LogPlacement::Outcome placed = engine_.directory.log_placement().Prepare(engine_);
  if (placed == LogPlacement::Outcome::kBusy) return;
  raft::Surroundings& surroundings = *this;
  const unsigned shards = engine_.directory.shards();
  node_.emplace(surroundings, engine_.disk, membership_.cluster, self(), engine_.random.Next(),
                TuningFor(shards), raft::ShardPlace{engine_.shard, shards});
  if (placed == LogPlacement::Outcome::kFailed || !node_->Load() ||
      (meta_ && !meta_->group.Start(membership_.founds))) {
    return ReportOnce(
        {}, "JetStream cannot join its cluster and tries again: " + engine_.disk->error());
  }
  is_started_ = true;
  for (unsigned shard = 1; team_.is_first() && shard < shards; ++shard) {
    engine_.Post(shard, [](EngineContext& other) {
      if (other.cluster != nullptr) other.cluster->OnFirstStarted();
    });
  }
  if (team_.is_first() && !engine_.settings.syncs_always()) {
    engine_.host.Report(base::LogLevel::kWarning,
                        "sync_interval has no effect: a cluster syncs each message");
  }
  OnSettings();
  UpdateServers();
  WantFlush();
}

// What this shard has told it before was dropped.
void Cluster::OnFirstStarted() {
  status_is_outdated_ = true;
  is_started_ ? node_->AnnounceGroups() : WantMetaWork();
}

// The log of a stream that is offline must stay, and nobody knows which that is.
void Cluster::OnLoaded() {
  Directory& directory = engine_.directory;
  if (is_started_ && directory.offline().size() == 0 &&
      directory.log_placement().knows_all_streams())
    node_->ForgetAllBut({});
}

void Cluster::OnSettings() {
  if (!is_started_) return;
  status_is_outdated_ = true;
  if (team_.is_first() && system_inlets_.empty()) system_inlets_ = SubscribeSystemRequests(*this);
  for (const auto& [key, replica] : replicas_) replica->Poke();
}

void Cluster::OnAccountChanged(const std::string& account) {
  if (!is_started_) return;
  for (auto at = replicas_.lower_bound({account, {}});
       at != replicas_.end() && at->first.account == account; ++at) {
    at->second->Poke();
    status_is_outdated_ = true;
  }
  if (router_.kept() != 0) WantRetry();
}

void Cluster::WantRetry() {
  wants_retry_ = true;
  engine_.host.WantWork();
}

void Cluster::OnFrame(std::string_view frame) {
  if (is_started_ && !engine_.closes) node_->OnFrame(frame);
}

void Cluster::WantFlush() {
  wants_flush_ = true;
  engine_.host.WantWork();
}

void Cluster::Work() {
  writer_.RunReady([] { return true; });
  if (!is_started_ || engine_.closes) return;
  DispatchOwnNotes();
  if (std::exchange(status_is_outdated_, false))
    team_.is_first() ? SendStatus() : team_.Report(OwnStatus());
  ShareMetaView();
  if (std::exchange(wants_flush_, false)) node_->Flush();
  if (wants_write_ && writer_.busy() == 0) {
    wants_write_ = false;
    is_writing_ = true;
    writer_.Start(this, [this] {
      node_->Write();
      is_writing_ = false;
      written_.WakeAll();
      WantFlush();
    });
  }
  if (std::exchange(wants_retry_, false)) router_.Retry();
}

void Cluster::ArmTick() {
  const uint64_t now = engine_.timers.now();
  const uint64_t wanted_ms = pace_.wanted_ms();
  pace_.OnTick(now, now - std::min(tick_due_ms_, now));
  status_is_outdated_ |= pace_.wanted_ms() > wanted_ms;
  const uint64_t tick_ms = TickMs();
  uptime_ms_ += tick_ms;
  tick_due_ms_ = now + tick_ms;
  engine_.timers.Arm(tick_timer_, tick_ms);
}

void Cluster::OnTick() {
  constexpr uint64_t kStatusTicks = 5;
  constexpr uint64_t kStartTicks = 10;
  if (engine_.closes) return;
  ArmTick();
  if (engine_.is_loading) return;
  ++ticks_;
  if (!is_started_) {
    router_.Retry();
    if (ticks_ % kStartTicks == 0 || !std::exchange(has_tried_again_, true)) WantMetaWork();
    return;
  }
  node_->Tick();
  WatchDisk();
  small_copies_.Tick();
  large_copies_.Tick();
  wants_retry_ = true;
  WantFlush();
  if (team_.is_first()) WantMetaWork();
  status_is_outdated_ |= !is_ready();
  // Some of those that are awaited may have gone offline.
  engine_.awaiting.WakeAll();
  if (ticks_ % kStatusTicks != 0) return;
  status_is_outdated_ = true;
  CountRemoteUsage();
  if (team_.is_first()) CheckDiskRoom();
  new_replicas_.Review();
  // Nothing else wakes them.
  if (std::ranges::any_of(leading_, [](const Replica* one) { return one->watch.is_stuck(); })) {
    for (const auto& [key, replica] : replicas_) {
      if (replica->watch.is_stuck()) replica->Poke();
    }
  }
  SyncWaiting();
}

// Turns that wait for the disk cannot give up their groups themselves.
void Cluster::WatchDisk() {
  const bool before = std::exchange(disk_hangs_, engine_.host.IsDiskHung());
  if (disk_hangs_ == before) return;
  status_is_outdated_ = true;
  if (meta_) meta_->group.UpdateEligibility();
  for (const auto& [key, replica] : replicas_) {
    replica->UpdateEligibility();
    if (before) replica->Poke();
  }
}

// On a strand of its own, because the disk may hang.
void Cluster::CheckDiskRoom() {
  // Twice of what EngineContext::HasDiskRoom() wants, so that leaders can move before they refuse.
  constexpr uint64_t kFullBelowBytes = uint64_t{32} << 20U;
  if (engine_.disk == nullptr || std::exchange(checks_disk_room_, true)) return;
  engine_.strands->Of({}, kDiskRoomStrand).Post([this](Strand& turn) {
    const bool is_full = turn.disk->FreeBytes() < kFullBelowBytes;
    checks_disk_room_ = false;
    if (std::exchange(disk_is_full_, is_full) == is_full) return;
    status_is_outdated_ = true;
    engine_.host.Report(is_full ? base::LogLevel::kWarning : base::LogLevel::kInfo,
                        is_full ? "JetStream's disk is nearly full; servers with room take over "
                                  "its file streams with replicas"
                                : "JetStream's disk has room again");
  });
}

void Cluster::WantMetaWork() {
  if (engine_.closes || std::exchange(has_meta_work_, true)) return;
  engine_.strands->Of({}, kMetaStrand).PostForNextTurn([this](Strand&) { WorkOnMeta(); });
}

void Cluster::WorkOnMeta() {
  has_meta_work_ = false;
  if (engine_.closes) return;
  if (!is_started_) Start();
  if (!is_started_ || !meta_) return;
  const MemberId member = meta().group().self();
  meta().Work();
  meta_rescue().Work();
  meta_leader().Work();
  status_is_outdated_ |= member != meta().group().self();
  const bool is_current = meta().is_current();
  constexpr uint64_t kLagTicks = 10;
  if (is_current) current_until_tick_ = ticks_ + kLagTicks;
  if (!std::exchange(was_current_, is_current) && is_current) SyncWaiting();
  wants_retry_ = true;
}

void Cluster::OnMetaLeader() {
  status_is_outdated_ = true;
  if (meta().leads()) {
    ++elections_won_;
    engine_.host.Report(base::LogLevel::kInfo, "Self is new JetStream cluster metadata leader");
    AdviseMetaLeader(*this);
  } else if (const note::Status* const status = StatusOf(meta().leader())) {
    engine_.host.Report(base::LogLevel::kInfo,
                        "JetStream cluster new metadata leader: " + status->server.name + "/" +
                            engine_.settings.cluster_name);
  }
}

void Cluster::HandOver(bool on) {
  if (std::exchange(hands_over_, on) == on || !is_started_) return;
  status_is_outdated_ = true;
  for (const auto& [key, replica] : replicas_) replica->Poke();
  WantMetaWork();
}

bool Cluster::has_handed_over() const {
  if (!is_started_) return true;
  if (!meta_) return leading_.empty();
  const raft::Group& meta = meta_->group.group();
  return leading_.empty() && (!meta.is_leader() || meta.applied().members.voters.size() <= 1);
}

void Cluster::Close() {
  while (writer_.has_ready()) writer_.RunReady([] { return true; });
  if (meta_) meta_->group.WakeWaiting();
  // Or the others would ask it for confirmations again and again.
  if (team_.is_first() && std::exchange(view_.leads, false))
    team_.Share([view = view_](Cluster& other) { other.OnMetaView(view); });
  small_copies_.Close();
  large_copies_.Close();
  for (const auto& [key, replica] : replicas_) replica->Poke();
}

void Cluster::CloseLog() {
  while (is_writing_) written_.Wait();
  if (is_started_) node_->CompactLog();
  if (!engine_.directory.NoteLogClosed() || raft::MergeLogs(*engine_.disk, engine_.random.Next()))
    return;
  engine_.host.Report(
      base::LogLevel::kWarning,
      "JetStream leaves its store in a format that 0.1.0 cannot open: " + engine_.disk->error());
}

Replica* Cluster::Find(const StreamKey& key) const {
  const auto found = replicas_.find(key);
  return found == replicas_.end() ? nullptr : found->second;
}

void Cluster::Add(Replica& replica) {
  if (replicas_.insert_or_assign(replica.key(), &replica).second)
    engine_.directory.CatalogOf(replica.key().account).CountReplicas(1);
  const Account* const account = engine_.find_account(replica.key().account);
  if (account == nullptr || !account->is_known())
    engine_.host.WantAccount(replica.key().account, true);
}

void Cluster::Remove(Replica& replica) {
  if (replicas_.erase(replica.key()) > 0)
    engine_.directory.CatalogOf(replica.key().account).CountReplicas(-1);
  leading_.erase(&replica);
  unfit_.erase(replica.group().id());
}

void Cluster::OnLeaderChanged(const Replica& replica) {
  if (replica.group().is_leader() && replica.group().applied().members.voters.size() > 1) {
    elections_won_ += leading_.insert(&replica).second;
  } else {
    leading_.erase(&replica);
  }
  wants_retry_ = true;
  engine_.host.WantWork();
}

void Cluster::SetFit(GroupId group, bool is_fit) {
  if (is_fit) {
    unfit_.erase(group);
  } else {
    unfit_.insert(group);
  }
}

void Cluster::WantSync(const StreamKey& key, bool later) {
  if (later) {
    unsynced_.insert(key);
  } else if (!engine_.closes && syncing_.insert(key).second) {
    Strand& strand = engine_.strands->Of(key.account, key.name);
    const auto assignment = state().Find(key);
    if (assignment != nullptr && !assignment->in_memory()) strand.ExpectFiles();
    strand.PostForNextTurn([this](Strand& turn) { Sync(turn); });
    if (strand.replica != nullptr) strand.replica->Poke();  // its turn may wait in vain
  }
}

void Cluster::WantRegistration(const StreamKey& key) {
  unregistered_.insert(key);
  status_is_outdated_ = true;
  WantSync(key);
}

void Cluster::Sync(Strand& strand) {
  const StreamKey key = {strand.account_name, strand.name};
  syncing_.erase(key);
  unsynced_.erase(key);
  if (engine_.closes) return;
  const Synced synced = is_started_ ? SyncReplica(*this, strand) : Synced::kUnregistered;
  if (synced == Synced::kDone) {
    reported_.erase(key);
  } else {
    unsynced_.insert(key);
  }
  if (synced != Synced::kUnregistered && unregistered_.erase(key) > 0 && unregistered_.empty()) {
    status_is_outdated_ = true;
  }
}

void Cluster::SyncWaiting() {
  if (!meta_view().is_current) return;
  for (const StreamKey& key : std::exchange(unsynced_, {})) WantSync(key);
}

void Cluster::ReportOnce(const StreamKey& key, const std::string& line) {
  if (std::exchange(reported_[key], line) != line)
    engine_.host.Report(base::LogLevel::kError, line);
}

}  // namespace martlet::jetstream
