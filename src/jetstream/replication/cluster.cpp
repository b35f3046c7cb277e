#include "jetstream/replication/cluster.h"

#include <algorithm>
#include <utility>

#include "jetstream/api/system_requests.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strands.h"
#include "jetstream/stream/durability.h"
#include "jetstream/supercluster/supercluster.h"

namespace martlet::jetstream {

Cluster::Cluster(EngineContext& engine, const Membership& membership)
    : engine_(engine), membership_(membership), run_(engine.random.Next()) {
  if (team_.is_first()) {
    meta_.emplace(*this);
    engine_.directory.set_cluster_catalogs(state().catalogs());
  }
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
  raft_.Reset(membership_);
  if (placed == LogPlacement::Outcome::kFailed || !node().Load() ||
      (meta_ && !meta_->group.Start(membership_.founds))) {
    return syncs_.ReportOnce(
        {}, "JetStream cannot join its cluster and tries again: " + engine_.disk->error());
  }
  is_started_ = true;
  // A crash can come between the checkpoint that assigns a replica and the creation of its files.
  for (const auto& [key, stream] : state().streams()) {
    const Peer* const own = stream->On(self());
    if (own != nullptr && !own->started && Owns(key)) syncs_.WantSync(key, /*later=*/true);
  }
  for (unsigned shard = 1; team_.is_first() && shard < engine_.directory.shards(); ++shard) {
    engine_.Post(shard, [](EngineContext& other) {
      if (other.cluster != nullptr) other.cluster->OnFirstStarted();
    });
  }
  if (team_.is_first() && !engine_.settings.syncs_always()) {
    engine_.host.Report(
        base::LogLevel::kWarning,
        "With sync_interval on all its servers, a file stream " + std::string(kHeldGuarantee));
  }
  OnSettings();
  servers_.UpdateNode();
}

// What this shard has told it before was dropped.
void Cluster::OnFirstStarted() {
  status_.MarkOutdated();
  is_started_ ? node().AnnounceGroups() : WantMetaWork();
}

// The log of a stream that is offline must stay, and nobody knows which that is.
// So must that of a removed one, while a power cut could bring its files back.
void Cluster::OnLoaded() {
  Directory& directory = engine_.directory;
  if (is_started_ && directory.offline().size() == 0 &&
      directory.log_placement().knows_all_streams() &&
      (engine_.disk == nullptr || StreamFiles::SyncRemovals(*engine_.disk) ||
       StreamFiles::HasNone(*engine_.disk)))
    node().ForgetAllBut({});
}

void Cluster::OnSettings() {
  if (!is_started_) return;
  status_.MarkOutdated();
  if (team_.is_first() && system_inlets_.empty()) system_inlets_ = SubscribeSystemRequests(*this);
  replicas_.PokeAll();
}

void Cluster::OnAccountChanged(const std::string& account) {
  if (!is_started_) return;
  if (replicas_.PokeAccount(account)) status_.MarkOutdated();
  if (router_.kept() != 0) WantRetry();
}

void Cluster::WantRetry() {
  wants_retry_ = true;
  engine_.host.WantWork();
}

void Cluster::OnFrame(std::string_view frame) {
  if (is_started_ && !engine_.closes) node().OnFrame(frame);
}

void Cluster::OnCongested(ServerId server) {
  if (is_started_ && !engine_.closes) node().OnCongested(server);
}

void Cluster::Work() {
  raft_.ResumeWrite();
  if (!is_started_ || engine_.closes) return;
  receipts_.Flush();
  notes_.DispatchOwn();
  status_.Work();
  shared_meta_.ShareView();
  raft_.Work();
  if (std::exchange(wants_retry_, false)) router_.Retry();
}

uint64_t Cluster::TickMs() const {
  uint64_t tick_ms = pace_.wanted_ms();
  for (const auto& [id, status] : servers_.statuses()) {
    if (servers_.IsOnline(id) && (id != self() || team_.has_others()))
      tick_ms = std::max(tick_ms, status.tick_ms);
  }
  return TickPace::Bounded(tick_ms);
}

void Cluster::ArmTick() {
  const uint64_t now = engine_.timers.now();
  const uint64_t wanted_ms = pace_.wanted_ms();
  pace_.OnTick(now, now - std::min(tick_due_ms_, now));
  if (pace_.wanted_ms() > wanted_ms) status_.MarkOutdated();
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
  router_.Tick();
  if (!is_started_) {
    router_.Retry();
    if (ticks_ % kStartTicks == 0 || !std::exchange(has_tried_again_, true)) WantMetaWork();
    return;
  }
  node().Tick();
  disk_.CheckHang();
  replicas_.Tick();
  wants_retry_ = true;
  raft_.WantFlush();
  if (team_.is_first()) WantMetaWork();
  if (!is_ready()) status_.MarkOutdated();
  // Some of those that are awaited may have gone offline.
  engine_.awaiting.WakeAll();
  if (ticks_ % kStatusTicks != 0) return;
  status_.MarkOutdated();
  servers_.CountRemoteUsage();
  if (team_.is_first()) disk_.CheckRoom();
  new_replicas_.Review();
  replicas_.PokeStuck();
  syncs_.SyncWaiting();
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
  if (engine_.supercluster != nullptr) engine_.supercluster->Work();
  if (member != meta().group().self()) status_.MarkOutdated();
  const bool is_current = meta().is_current();
  constexpr uint64_t kLagTicks = 10;
  if (is_current) current_until_tick_ = ticks_ + kLagTicks;
  if (!std::exchange(was_current_, is_current) && is_current) syncs_.SyncWaiting();
  wants_retry_ = true;
}

void Cluster::OnMetaLeader() {
  status_.MarkOutdated();
  if (meta().leads()) {
    ++meta_elections_won_;
    engine_.host.Report(base::LogLevel::kInfo, "Self is new JetStream cluster metadata leader");
    AdviseMetaLeader(*this);
  } else if (const note::Status* const status = servers_.StatusOf(meta().leader())) {
    engine_.host.Report(base::LogLevel::kInfo,
                        "JetStream cluster new metadata leader: " + status->server.name + "/" +
                            engine_.settings.cluster_name);
  }
}

void Cluster::HandOver(bool on) {
  if (std::exchange(hands_over_, on) == on || !is_started_) return;
  servers_.UpdatePaused();
  status_.MarkOutdated();
  replicas_.PokeAll();
  WantMetaWork();
}

void Cluster::Stop() {
  stops_ = true;
  HandOver(true);
  for (const auto& [key, replica] : replicas_.all()) replica->succession.OnStop();
}

bool Cluster::has_handed_over() const {
  if (!is_started_) return true;
  if (replicas_.has_transfers() || performed_.OwesAnswers() || replicas_.leads_any()) return false;
  if (stops_ && std::ranges::any_of(replicas_.all(), [](const auto& one) {
        return one.second->succession.AwaitsOtherMembers();
      }))
    return false;
  if (!meta_) return true;
  const raft::Group& meta = meta_->group.group();
  // It may be the successor that is being elected. Without it the others would wait for a timeout.
  const auto takes_part = [&](MemberId voter) {
    return voter == meta.self() || servers_.CanLead(raft::ServerOf(voter), 0);
  };
  const std::vector<MemberId>& voters = meta.applied().members.voters;
  if (meta.leader() == 0 && meta.term() == meta.applied().term + 1 && voters.size() > 1 &&
      std::ranges::all_of(voters, takes_part))
    return false;
  return !meta.is_leader() || voters.size() <= 1;
}

void Cluster::Close() {
  raft_.Close();
  if (meta_) meta_->group.WakeWaiting();
  shared_meta_.Close();
  replicas_.Close();
}

}  // namespace martlet::jetstream
