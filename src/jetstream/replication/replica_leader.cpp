// A replica that leads: its Stream, its entries, the members of its group, and the hand-over.
#include <algorithm>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/api/cluster_requests.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/member_steps.h"
#include "jetstream/replication/replica.h"
#include "jetstream/strand.h"

namespace martlet::jetstream {

bool Replica::StillLeads() const {
  return group_->is_leader() && group_->term() == leading_term_ && group_->failure().empty() &&
         !strand_.engine.closes && disk_failure_.empty() && !store_->head().damaged &&
         !is_stuck() && strand_.stream->account().enabled();
}

void Replica::TryToLead() {
  // Only an entry of its own term shows that it has applied all that was ever committed. And one
  // that it gave up waiting for may be committed yet.
  if (!group_->is_leader() || group_->applied().term != group_->term() ||
      group_->applied().index != group_->last_index())
    return;
  if (group_->term() == handed_over_term_ && now() < leads_not_before_) {
    follow_at_ = std::min(follow_at_, leads_not_before_);
    return;
  }
  if (!store_->has_expected_totals()) NoteDamage("differs from what its group has committed");
  if (!Unfitness().empty() || is_stuck()) return;
  const uint64_t term = group_->term();
  EndCopy();
  ReplicaRecord& head = store_->head();
  if (std::exchange(head.damaged, false)) {
    const LogTotals left = LogTotals::Of(store_->log()->state());
    Report(base::LogLevel::kError, "is damaged and has no sound replica; it goes on with " +
                                       std::to_string(left.messages) + " of " +
                                       std::to_string(head.totals.messages) + " messages");
    entry_.AddTotals(head.totals = left);
  }
  store_->CountUsage(false);
  direct_get_.reset();
  leading_term_ = term;
  is_newly_elected_ = has_other_voters();
  leads_since_ns_ = strand_.ReadClock();
  config_version_ = head.config_version;
  told_quorum_lost_ = false;
  const std::string error =
      strand_.engine.find_account(key_.account)->Lead(strand_, store_->Record(), store_->log());
  if (!error.empty()) {
    Resign();
    NoteDisk(false);
    return;
  }
  store_->recent_ids().ForEach([&](const RecentIds::Id& id) {
    if (!store_->log()->Has(id.sequence))
      strand_.stream->RecallRemovedId(id.text, id.sequence, id.time_ns);
  });
  if (has_other_voters()) {
    strand_.host.Report(base::LogLevel::kInfo,
                        "JetStream cluster new stream leader for '" + key_.Label() + "'");
  }
  if (const auto assignment = head.is_blank ? cluster_.state().Find(key_) : nullptr) {
    for (const ConsumerConfig& config : assignment->durables) {
      Consumer* consumer = nullptr;
      if (const ApiError refusal = strand_.stream->consumers().Take(config, {}, false, consumer)) {
        Report(base::LogLevel::kError,
               "cannot get its consumer '" + config.durable + "' back: " + refusal.text);
      }
    }
  }
  AdviseLeader(cluster_, *this);
  OnAssignment(head.meta_group);
  Rebalance();
  cluster_.OnLeaderChanged(*this);
}

void Replica::FollowConfig() {
  Stream& stream = *strand_.stream;
  if (std::exchange(follows_config_, false)) {
    const auto assignment = cluster_.state().Find(key_);
    if (assignment != nullptr && assignment->created_ns == store_->created_ns() &&
        assignment->config_version > config_version_) {
      config_version_ = assignment->config_version;
      stream.jobs().Finish();
      entry_.AddConfig(config_version_, assignment->config);
      stream.Update(assignment->config);
      stream.account().List(stream);
    }
  }
  for (note::Request& request : cluster_.router().TakePerformed(key_, config_version_)) {
    AnswerPerformed(stream, std::move(request));
  }
}

void Replica::OnOperation(const Operation& operation) {
  if (const auto* const remove = std::get_if<op::Remove>(&operation)) {
    store_->KeepForUndo(remove->sequence);
  }
  is_uncommitted_ = true;
  entry_.Add(operation);
}

// A delivery that awaits an ack is committed before it is sent. Other positions follow later: if
// the leader goes, some messages come again.
void Replica::AddConsumers() {
  constexpr uint64_t kLazyMs = 100;
  const auto add = [&](Consumer& consumer) {
    ++strand_.steps;
    if (const std::optional<ConsumerChange> change = consumer.TakeChange()) {
      entry_.AddChange(consumer.name(), *change);
    } else {
      if (consumer.is_durable()) OnDurablesChanged();
      entry_.AddConsumer(consumer.TakeRecord());
    }
  };
  strand_.changed_consumers.Drain([&](Consumer& consumer) {
    if (consumer.config().ack_policy != AckPolicy::kNone) return add(consumer);
    lazy_.Add(consumer.changed());
    lazy_at_ = std::min(lazy_at_, now() + kLazyMs);
  });
  strand_.urgent_consumers.Drain(add);
  if (now() < lazy_at_ && !hands_over_to_ && !cluster_.hands_over()) return;
  lazy_at_ = kNever;
  lazy_.Drain(add);
}

void Replica::Commit() {
  if (std::exchange(has_misread_, false)) strand_.outbox.Discard();
  if (!leads()) return;
  if (StillLeads()) {
    AddConsumers();
    const bool holds =
        !entry_.empty() ? Replicate() : !strand_.outbox.has_responses() || ConfirmLeadership();
    if (holds) return;
  }
  Resign();
}

bool Replica::Replicate() {
  const uint64_t began = now();
  entry_.AddTotals(LogTotals::Of(store_->log()->state()));
  const uint64_t index = group_->Propose(entry_.Take());
  if (index == 0) return false;
  const bool changes_log = is_uncommitted_;
  is_uncommitted_ = true;  // which also spares it a turn for the commit
  for (;; waiting_.Wait()) {
    ApplyCommitted(index);
    if (!is_uncommitted_) break;
    // The majority may need a member that waits for a copy, which takes a clean log.
    if (StillLeads() && (copy_requests_.empty() || now() < began + kRetryMs)) continue;
    is_uncommitted_ = changes_log;
    return false;
  }
  // Followers that answer reads should not learn of the commit only with the next tick.
  if (changes_log && strand_.settings.options.replica_reads && store_->config().allow_direct) {
    group_->BeginRead();
  }
  return true;
}

// Another leader may have been elected, and have changed what the answers say.
bool Replica::ConfirmLeadership() {
  if (!has_other_voters()) return true;
  const uint64_t round = group_->BeginRead();
  if (round == 0) return false;
  while (StillLeads() && group_->confirmed_read() < round) waiting_.Wait();
  return StillLeads();
}

void Replica::Resign() {
  strand_.outbox.Discard();
  StopStream();
  if (is_uncommitted_ && !strand_.engine.closes) {
    is_uncommitted_ = false;
    NoteDisk(store_->RollBack());
  }
  Poke();
}

void Replica::StopStream() {
  leading_term_ = 0;
  accepts_loss_ = false;
  hands_over_to_.reset();
  rebalance_until_ = 0;
  lazy_at_ = kNever;
  Stream& stream = *strand_.stream;
  for (const auto& [name, consumer] : stream.consumers()) {
    consumer->Finish("409 Leadership Change", true);
  }
  strand_.followers().Clear();
  stream.account().Unload(stream);
  (void)entry_.Take();
  List();
}

void Replica::OnConsumerDeleted(std::string_view name) {
  entry_.AddDeletion(name);
  OnDurablesChanged();
}

void Replica::OnDurablesChanged() {
  constexpr uint64_t kReportMs = 100;
  if (store_->files() == nullptr) members_at_ = std::min(members_at_, now() + kReportMs);
}

std::vector<ConsumerConfig> Replica::Durables() const {
  std::vector<ConsumerConfig> configs;
  if (store_->files() != nullptr) return configs;
  for (const auto& [name, consumer] : strand_.stream->consumers()) {
    if (consumer->is_durable()) configs.push_back(consumer->config());
  }
  return configs;
}

void Replica::FollowMembers() {
  constexpr uint64_t kFirstPauseMs = 10;
  members_at_ = kNever;
  const auto assignment = cluster_.state().Find(key_);
  if (assignment == nullptr || assignment->group != group_->id() || assignment->peers.empty())
    return;
  const std::vector<raft::Group::Peer> peers = group_->Peers();
  const MemberStep step =
      NextMemberStep(group_->self(), peers, group_->committed(), {assignment->Wanted(), {}});
  const bool is_settled = step.kind == MemberStep::Kind::kDone && assignment->leaving.empty() &&
                          assignment->voters == group_->applied().members.voters &&
                          std::ranges::all_of(assignment->peers, &Peer::started) &&
                          assignment->durables == Durables();
  const bool rebalances = now() < rebalance_until_;
  if (is_settled && !rebalances) return;
  members_pause_ms_ = std::clamp(2 * members_pause_ms_, kFirstPauseMs, kRetryMs / 2);
  members_at_ = now() + members_pause_ms_;
  // An outdated assignment would undo what a later one has asked for.
  if (!cluster_.meta().is_current()) return;
  if (is_settled) {
    if (now() >= rebalance_from_) HandOver(assignment->peers.front().server());
  } else if (step.kind == MemberStep::Kind::kChange) {
    group_->Propose(step.change, step.member);
  } else if (step.kind == MemberStep::Kind::kHandOver) {
    HandOver(0);
  }
  ReportMembers(*assignment, peers);
}

void Replica::ReportMembers(const Assignment& assignment,
                            const std::vector<raft::Group::Peer>& peers) {
  // A removed member runs until the others have stored its removal.
  constexpr uint64_t kLingerMs = 300;
  const raft::Members& members = group_->applied().members;
  note::Members report = {key_, assignment.revision, members.voters, members.learners};
  for (const Peer& peer : assignment.peers) {
    const auto found = std::ranges::find(peers, peer.member, &raft::Group::Peer::id);
    const bool runs = peer.member == group_->self() || (found != peers.end() && found->matched > 0);
    if (runs && !peer.started) report.started.push_back(peer.member);
  }
  report.durables = Durables();
  bool has_news = report.durables != assignment.durables || !report.started.empty() ||
                  report.voters != assignment.voters;
  for (const Peer& peer : assignment.leaving) {
    if (peer.member == group_->self() ||
        std::ranges::find(peers, peer.member, &raft::Group::Peer::id) != peers.end()) {
      continue;
    }
    if (now() < members_changed_at_ + kLingerMs) {
      report.learners.push_back(peer.member);
    } else {
      has_news = true;
    }
  }
  if (has_news) cluster_.SendToMetaLeader(std::move(report));
}

MemberId Replica::Successor(ServerId wanted) const {
  const auto assignment = cluster_.state().Find(key_);
  const std::vector<MemberId> stay =
      assignment != nullptr ? assignment->Wanted() : std::vector<MemberId>();
  std::vector<MemberId> fit;
  for (const raft::Group::Peer& peer : group_->Peers()) {
    const ServerId server = raft::ServerOf(peer.id);
    if (peer.votes && IsCurrent(peer, group_->committed()) && (wanted == 0 || server == wanted) &&
        cluster_.CanLead(server, group_->id()) && std::ranges::count(stay, peer.id) > 0) {
      fit.push_back(peer.id);
    }
  }
  return fit.empty() ? 0 : fit[strand_.random.Below(static_cast<uint32_t>(fit.size()))];
}

bool Replica::HandOver(ServerId to) {
  if (!leads() || Successor(to) == 0) return false;
  hands_over_to_ = to;
  Poke();
  return true;
}

void Replica::TryHandOver() {
  // The group gives up after one election timeout.
  constexpr uint64_t kTransferMs = 2000;
  if (cluster_.hands_over() && !hands_over_to_ && has_other_voters()) {
    if (!HandOver(0)) members_at_ = std::min(members_at_, now() + raft::Node::kTickMs);
    return;
  }
  if (!hands_over_to_ || !lazy_.empty()) return;
  const MemberId successor = Successor(*std::exchange(hands_over_to_, std::nullopt));
  if (successor == 0 || !group_->HandOver(successor)) return;
  handed_over_term_ = leading_term_;
  leads_not_before_ = now() + kTransferMs;
  Resign();
}

const note::Status* Replica::FirstPeer() const {
  const auto assignment = cluster_.state().Find(key_);
  if (assignment == nullptr || assignment->peers.empty()) return nullptr;
  return cluster_.StatusOf(assignment->peers.front().server());
}

void Replica::Rebalance() {
  constexpr uint64_t kLatelyMs = 60'000;
  constexpr uint64_t kCatchUpMs = 600'000;
  constexpr uint32_t kSpreadMs = 2000;
  const note::Status* const first = leads() ? FirstPeer() : nullptr;
  if (first == nullptr || first->server.id() == cluster_.self() || first->uptime_ms > kLatelyMs ||
      first->server.run == stays_for_run_) {
    return;
  }
  rebalance_from_ = now() + kSpreadMs + strand_.random.Below(kSpreadMs);
  rebalance_until_ = now() + kCatchUpMs;
  members_at_ = std::min(members_at_, rebalance_from_);
  Poke();
}

void Replica::StayPut() {
  rebalance_until_ = 0;
  if (const note::Status* const first = FirstPeer()) stays_for_run_ = first->server.run;
}

}  // namespace martlet::jetstream
