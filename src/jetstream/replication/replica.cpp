// A replica in any role: its group, the entries that it applies, and its files.
#include "jetstream/replication/replica.h"

#include <algorithm>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

Replica::Replica(Cluster& cluster, Strand& strand, std::unique_ptr<ReplicaStore> store)
    : cluster_(cluster),
      strand_(strand),
      key_{strand.account_name, strand.name},
      store_(std::move(store)) {
  cluster_.Add(*this);
  List();
  store_->CountUsage(true);
  OpenGroup();
}

Replica::~Replica() {
  if (copying_) cluster_.ReleaseCopySlot();
  cluster_.Remove(*this);
  cluster_.node().Close(*group_, is_removed_);
  strand_.engine.directory.CatalogOf(key_.account).Unlist(key_.name);
}

uint64_t Replica::now() const { return strand_.timers.now(); }

void Replica::Report(base::LogLevel level, const std::string& text) const {
  strand_.host.Report(level, "JetStream stream '" + key_.Label() + "' " + text);
}

void Replica::List() {
  strand_.engine.directory.CatalogOf(key_.account).List(store_->config(), store_->created_ns());
}

void Replica::OpenGroup() {
  constexpr uint64_t kCampaignMs = 1000;
  const MemberRecord& member = store_->head().member;
  group_ = &cluster_.node().Open({.id = member.group,
                                  .self = member.id,
                                  .start = member.position(),
                                  .in_memory = store_->files() == nullptr,
                                  .on_change = [this] { OnGroupChanged(); }});
  trusted_from_ = group_->last_index();
  known_leader_ = 0;
  blocked_since_ = retain_until_ = kNever;
  damaged_since_ = leaderless_since_ = now();
  is_malformed_ = false;
  // A new group need not wait for an election timeout.
  const auto assignment = cluster_.state().Find(key_);
  const bool is_first = assignment != nullptr && !assignment->peers.empty() &&
                        assignment->peers.front().member == member.id;
  campaigns_until_ = is_first && group_->last_index() == 1 ? now() + kCampaignMs : 0;
  UpdateEligibility();
  Poke();
}

void Replica::Poke() {
  poked_ = true;
  waiting_.WakeAll();
  strand_.WantWork();
}

void Replica::OnGroupChanged() {
  // Followers apply many entries in one turn: nobody waits for them.
  constexpr uint64_t kApplyMs = 20;
  waiting_.WakeAll();
  const bool is_blocked = group_->committed() > group_->applied().index && !group_->has_next();
  blocked_since_ = is_blocked ? std::min(blocked_since_, now()) : kNever;
  const MemberId leader = group_->leader();
  if (std::exchange(known_leader_, leader) != leader) {
    leaderless_since_ = now();
    // In its second term a group has had no other leader.
    if (group_->is_leader() && has_other_voters() && group_->term() > 2)
      fence_ = strand_.host.FenceRoutes();
    cluster_.OnLeaderChanged(*this);
    if (is_replaced()) strand_.ResumeSenders();
    return Poke();
  }
  const bool is_idle_leader = group_->is_leader() && !leads();
  if (is_idle_leader || (leads() && (!StillLeads() || (group_->has_next() && !is_uncommitted_))) ||
      !group_->failure().empty() || (group_->needs_copy() && !copying_ && !awaits_copy_.linked()) ||
      (group_->wants_checkpoint() && disk_failure_.empty())) {
    return Poke();
  }
  if (leads() || !group_->has_next() || (timer_.armed() && timer_at_ <= now() + kApplyMs)) return;
  timer_at_ = now() + kApplyMs;
  follow_at_ = std::min(follow_at_, timer_at_);
  strand_.timers.Arm(timer_, kApplyMs);
}

bool Replica::is_stuck() const {
  constexpr uint64_t kStuckMs = 3000;
  return blocked_since_ != kNever && now() >= blocked_since_ + kStuckMs && group_->is_leader() &&
         !group_->has_next() && has_other_voters();
}

std::string Replica::Unfitness() const {
  if (!group_->failure().empty()) return "has lost its log: " + group_->failure();
  if (is_malformed_) return "has an entry that this release cannot read";
  if (!disk_failure_.empty()) return "cannot use its files: " + disk_failure_;
  if (cluster_.disk_hangs() && store_->files() != nullptr && has_other_voters())
    return "waits for its disk";
  if (store_->head().damaged && has_other_voters() && !accepts_loss_) return "is being repaired";
  if (group_->needs_copy() || install_ || group_->applied().index == 0) return "is not current";
  const Account* const account = strand_.engine.find_account(key_.account);
  if (account == nullptr || !account->enabled()) return "belongs to an account without JetStream";
  return {};
}

// A leader that is about to stop hands over in its turn, so that no entry is in doubt.
void Replica::UpdateEligibility() {
  const bool is_fit = Unfitness().empty();
  group_->SetEligible(is_fit && (leads() || !cluster_.hands_over() || !has_other_voters()));
  cluster_.SetFit(group_->id(), is_fit);
}

void Replica::BeginTurn() {
  poked_ = is_newly_elected_ = false;
  if (leads() && !StillLeads()) return Resign();
  leads() ? ApplyCommitted() : Follow();
  leads() ? FollowConfig() : OfferReads();
}

// A member that has lost touch would fall behind without a bound.
void Replica::OfferReads() {
  if (!strand_.settings.options.replica_reads || !store_->config().allow_direct ||
      group_->leader() == 0 || group_->is_leader() || group_->applied().term != group_->term() ||
      store_->head().damaged || cluster_.hands_over() || !Unfitness().empty()) {
    direct_get_.reset();
  } else if (!direct_get_) {
    direct_get_.emplace(strand_, strand_.engine.find_account(key_.account)->id());
  }
}

bool Replica::Read(uint64_t sequence, store::StoredMessage& message) {
  const store::MessageLog& log = *store_->log();
  if (log.Read(sequence, message)) return true;
  has_misread_ |= log.Has(sequence) && !log.read_refused() && RepairsDamage(sequence);
  return false;
}

void Replica::Follow() {
  follow_at_ = kNever;
  if (strand_.engine.closes || (!disk_failure_.empty() && now() < save_at_)) return;
  if (!store_->is_loaded() && !NoteDisk(store_->Load())) return;
  if (!disk_failure_.empty() && !Save()) return;
  if (!group_->failure().empty()) return cluster_.WantSync(key_, true);
  if (install_) InstallCopy();
  if (!copying_) {
    ApplyCommitted();
    CheckTotals();
  }
  ContinueCopy();
  WatchLeader();
  TryToLead();
}

void Replica::ApplyCommitted(uint64_t own) {
  while (group_->has_next() && !is_malformed_ && (leads() ? StillLeads() : disk_failure_.empty())) {
    std::shared_ptr<const raft::Entry> entry = group_->Next();
    blocked_since_ = group_->committed() > entry->index ? now() : kNever;
    if (entry->kind == raft::Entry::Kind::kMembers) {
      members_at_ = members_changed_at_ = now();
      members_pause_ms_ = 0;
      cluster_.OnLeaderChanged(*this);
    }
    if (save_at_ == kNever && store_->files() != nullptr) {
      // Long enough that many streams can share a disk, and not all at once.
      constexpr uint32_t kSaveMs = 5000;
      save_at_ = now() + kSaveMs + strand_.random.Below(kSaveMs);
    }
    if (entry->kind != raft::Entry::Kind::kData || entry->data.empty()) continue;
    const bool is_own = entry->index == own;
    const uint64_t config_version = store_->head().config_version;
    if (!store_->Apply(std::move(entry), is_own)) {
      is_malformed_ = true;
      Report(base::LogLevel::kError, Unfitness());
    }
    if (store_->head().config_version != config_version) List();
    if (is_own) is_uncommitted_ = false;
    if (!leads() && store_->wants_write()) NoteDisk(store_->Write());
  }
}

void Replica::CheckTotals() {
  const uint64_t applied = group_->applied().index;
  if (applied == 0 || applied < trusted_from_ || is_malformed_ || group_->needs_copy()) return;
  if (!store_->has_expected_totals()) NoteDamage("differs from what its group has committed");
}

void Replica::NoteDamage(const std::string& what) {
  if (std::exchange(store_->head().damaged, true)) return;
  damaged_since_ = now();
  if (has_other_voters()) Report(base::LogLevel::kError, what + ", and is copied from a peer");
  Poke();
}

bool Replica::RepairsDamage(uint64_t sequence) {
  if (!has_other_voters() || accepts_loss_) return false;
  NoteDamage("has a damaged file, with message " + std::to_string(sequence));
  return true;
}

void Replica::WatchLeader() {
  constexpr uint64_t kCampaignEveryMs = 10;
  constexpr uint64_t kQuorumLostMs = 5000;
  constexpr uint64_t kHopelessMs = 15'000;
  if (group_->leader() != 0 && !group_->is_leader()) {
    told_quorum_lost_ = accepts_loss_ = false;
    campaigns_until_ = 0;
    damaged_since_ = now();
    return cluster_.router().DropPerformed(key_);
  }
  if (store_->head().damaged && !accepts_loss_) {
    // While a member is away, it may be the one that has everything.
    const auto is_online = [&](MemberId id) { return cluster_.IsOnline(raft::ServerOf(id)); };
    if (!std::ranges::all_of(group_->applied().members.voters, is_online)) damaged_since_ = now();
    accepts_loss_ = now() >= std::max(damaged_since_, leaderless_since_) + kHopelessMs;
    follow_at_ = std::min(follow_at_, now() + kRetryMs);
  }
  if (!group_->is_leader() || is_stuck()) ReportStall();
  if (group_->is_leader()) return;
  if (now() < campaigns_until_) {
    // Asking for votes again would void those that are being written.
    if (group_->term() <= 1) group_->Campaign();
    follow_at_ = std::min(follow_at_, now() + kCampaignEveryMs);
  } else if (now() < leaderless_since_ + kQuorumLostMs) {
    follow_at_ = std::min(follow_at_, leaderless_since_ + kQuorumLostMs);
  } else if (!std::exchange(told_quorum_lost_, true) && group_->applied().index > 0) {
    strand_.host.Report(base::LogLevel::kWarning,
                        "JetStream cluster stream '" + key_.Label() + "' has NO quorum, stalled");
    AdviseQuorumLost(cluster_, *this);
  }
}

// The meta leader may not know that the voters of a stream in memory have forgotten too much.
void Replica::ReportStall() {
  constexpr uint64_t kStalledMs = 3000;
  if (store_->files() != nullptr) return;
  follow_at_ = std::min(follow_at_, now() + kRetryMs);
  const auto assignment = cluster_.state().Find(key_);
  if (now() < leaderless_since_ + kStalledMs || assignment == nullptr ||
      assignment->group != group_->id())
    return;
  Assignment as_known = *assignment;
  as_known.voters = group_->applied().members.voters;
  if (as_known.Survivors() == as_known.voters) return;
  // Whom the pending change leaves is unknown, but they are too few.
  if (is_stuck()) as_known.voters.clear();
  cluster_.SendToMetaLeader(note::Members{.key = key_,
                                          .revision = assignment->revision,
                                          .voters = as_known.voters,
                                          .is_stalled = true});
}

void Replica::AfterCommit() {
  if (strand_.engine.closes) return;
  ServeCopies();
  if (is_uncommitted_) return;
  if (leads()) {
    if (now() >= members_at_) FollowMembers();
    TryHandOver();
  }
  KeepFiles();
}

void Replica::KeepFiles() {
  constexpr uint64_t kUnsavedBytesMax = uint64_t{32} << 20;
  if (store_->files() == nullptr || !store_->is_loaded() || !disk_failure_.empty()) return;
  if (now() < save_at_ && store_->unsaved_bytes() < kUnsavedBytesMax &&
      !group_->wants_checkpoint()) {
    if (store_->wants_write()) NoteDisk(store_->Write());
    return;
  }
  if (!Save()) return;
  // It comes back until it has found the stream idle, and then without waste.
  constexpr uint64_t kIdleMs = 5000;
  constexpr uint64_t kPauseMs = 10;
  const store::LogState before = std::exchange(tidied_at_, store_->log()->state());
  const bool idle =
      before.last_sequence == tidied_at_.last_sequence && before.messages == tidied_at_.messages;
  const bool is_untidy = store_->Tidy(idle);
  if (is_untidy || !idle) save_at_ = now() + (is_untidy ? kPauseMs : kIdleMs);
}

bool Replica::Save() {
  if (is_malformed_) return false;
  MemberRecord& member = store_->head().member;
  const raft::Position position = install_.value_or(group_->applied());
  const bool is_saved = position.index == member.index && !install_ && disk_failure_.empty();
  member.set_position(position);
  save_at_ = kNever;
  if (!is_saved && !NoteDisk(store_->Save(false))) return false;
  if (!install_ && position.index > 0) group_->Checkpointed(position);
  return true;
}

bool Replica::NoteDisk(bool done) {
  const bool had_failed = !disk_failure_.empty();
  disk_failure_ = done ? std::string() : strand_.disk->error();
  if (!done && disk_failure_.empty()) disk_failure_ = "a file cannot be read";
  if (!done) save_at_ = now() + kRetryMs;
  if (done != had_failed) return done;
  done ? Report(base::LogLevel::kInfo, "can use its files again")
       : Report(base::LogLevel::kError, Unfitness());
  Poke();
  return done;
}

uint64_t Replica::ForgetOldIds() {
  constexpr int64_t kLongestNs = 3600 * kSecondNs;
  RecentIds& ids = store_->recent_ids();
  if (ids.oldest_ns() == jetstream::kNever) return kNever;
  const int64_t window_ns = store_->config().duplicate_window_ns;
  ids.ForgetUpTo(After(strand_.now(), -window_ns));
  return now() +
         static_cast<uint64_t>(std::clamp(window_ns, kSecondNs, kLongestNs) / kMillisecondNs);
}

void Replica::EndTurn() {
  store_->EndTurn();
  if (strand_.engine.closes) return;
  store_->CountUsage(!leads() && store_->is_loaded());
  UpdateEligibility();
  const uint64_t of_role = leads() ? std::min(lazy_at_, members_at_) : follow_at_;
  const uint64_t due =
      std::min({of_role, is_malformed_ ? kNever : save_at_, retain_until_, ForgetOldIds()});
  if (due == kNever || (timer_.armed() && timer_at_ <= due)) return;
  timer_at_ = due;
  strand_.timers.Arm(timer_, due - std::min(due, now()));
}

bool Replica::has_work() {
  return poked_ || (leads() && (!entry_.empty() || !strand_.urgent_consumers.empty() ||
                                !strand_.changed_consumers.empty()));
}

bool Replica::Close() {
  if (leads()) Resign();
  EndCopy();
  return !is_uncommitted_ && store_->is_loaded() && Save();
}

void Replica::OnAssignment(GroupId meta_group) {
  store_->head().meta_group = meta_group;
  follows_config_ = true;
  members_at_ = now();
  members_pause_ms_ = 0;
  if (leads()) Poke();
}

bool Replica::Rejoin(ReplicaRecord head) {
  if (leads()) Resign();
  EndCopy();
  if (!store_->is_loaded()) return false;
  std::swap(store_->head(), head);
  if (!store_->Save(true)) {
    store_->head() = std::move(head);
    return false;
  }
  install_.reset();
  direct_get_.reset();
  cluster_.SetFit(group_->id(), true);
  cluster_.node().Close(*group_, true);
  OpenGroup();
  cluster_.OnLeaderChanged(*this);
  return true;
}

bool Replica::Remove(bool stream_is_deleted) {
  EndCopy();
  if (store_->files() != nullptr && !store_->files()->Remove()) return false;
  is_removed_ = true;
  if (!leads()) return true;
  if (stream_is_deleted) {
    strand_.stream->OnDeleted();
    TellAction(*strand_.stream, "DELETED", "delete");
  }
  StopStream();
  return true;
}

}  // namespace martlet::jetstream
