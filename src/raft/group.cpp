#include "raft/group.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "raft/node.h"
#include "raft/shared_log.h"
#include "raft/simulator_hook.h"

namespace martlet::raft {
namespace {

constexpr uint64_t kAppendBytes = uint64_t{256} << 10;
constexpr size_t kAppendsInFlight = 256;

void DescribeEntry(const void* log, uint64_t index, PlainEntry* out) {
  const EntryRange& entries = static_cast<const MemberLog*>(log)->entries;
  out->term = entries.TermAt(index);
  if (index == entries.base()) return;
  const Entry& entry = *entries.At(index);
  out->bytes = WeightOf(entry);
  out->changes_members = entry.kind == Entry::Kind::kMembers;
}

// A copy may replace entries, but no committed ones.
bool Contradicts(const MemberLog& log, const Position& position) {
  return position.index <= std::min(log.commit, log.entries.last()) && log.term != 0 &&
         !log.entries.Has(position.index, position.term);
}

// Of a member that runs. `written` has no lower bound: it goes back to move or repeat entries.
void CheckLogOrder(const MemberLog& log) {
  SIMULATOR_CHECK(log.entries.base() <= log.applied);
  SIMULATOR_CHECK(log.checkpoint <= log.applied);
  SIMULATOR_CHECK(log.applied <= log.commit);
  SIMULATOR_CHECK(log.applied <= log.persisted);
  SIMULATOR_CHECK(log.durable_commit <= log.commit);
  SIMULATOR_CHECK(log.persisted <= log.entries.last());
  SIMULATOR_CHECK(log.written <= log.entries.last());
  SIMULATOR_CHECK(log.entries.TermAt(log.entries.last()) <= log.term);
  SIMULATOR_CHECK(log.durable_version <= log.version);
}

}  // namespace

Group::Group(Node& node, GroupOptions options, std::shared_ptr<MemberLog> log)
    : holding(*this, std::move(options.loss_mark)),
      node_(node),
      log_(std::move(log)),
      on_change_(std::move(options.on_change)),
      in_memory_(options.in_memory),
      core_(MartletRaftNew()),
      applied_(std::move(options.start)) {
  log_->lay_out = std::move(options.lay_out);
}

Group::~Group() {
  log_->lay_out = nullptr;
  log_->payload_files.clear();
  MartletRaftFree(core_);
}

void Group::Begin() {
  CHECK(!log_->open);
  log_->open = true;
  if (log_->lost && Follows(Rule::kRetireLostMember)) return Fail("its log is damaged");
  if (applied_.index < log_->entries.base() || Contradicts(*log_, applied_)) {
    return Fail("its log does not continue its checkpoint");
  }
  log_->StartAt(applied_);
  is_alone_in_checkpoint_ = IsOnlyVoter(applied_.members);
  ShowStep(MemberStep::kOpened, *this, *log_);
  StartCore();
  timers_.Wake();
  Settle();
}

void Group::StartCore() {
  if (Follows(Rule::kCommitOfCheckpoint)) log_->commit = std::max(log_->commit, applied_.index);
  const Members& members = applied_.members;
  const CoreSettings settings{.id = self(),
                              .term = log_->term,
                              .vote = log_->vote,
                              .commit = log_->commit,
                              .persisted = log_->persisted,
                              .voters = members.voters.data(),
                              .voter_count = members.voters.size(),
                              .learners = members.learners.data(),
                              .learner_count = members.learners.size(),
                              .log = log_.get(),
                              .describe = DescribeEntry,
                              .heartbeat_ticks = kHeartbeatTicks,
                              .election_ticks_min = kElectionTicksMin,
                              .election_ticks_max = kElectionTicksMax,
                              .append_bytes = base::SizeOf(base::Size::kRaftAppend, kAppendBytes),
                              .appends_in_flight = kAppendsInFlight,
                              .reads_by_lease = !Follows(Rule::kReadByQuorum)};
  core_persisted_ = log_->persisted;
  others_.List(applied_.members, self());
  Run({.action = CoreAction::kStart, .settings = &settings});
}

bool Group::Follows(Rule rule) const { return node_.tuning_.broken != rule; }
GroupId Group::id() const { return log_->group; }
MemberId Group::self() const { return log_->id; }
uint64_t Group::term() const { return status_.term; }
MemberId Group::leader() const { return status_.leader; }
bool Group::is_leader() const { return status_.role == CoreStatus::Role::kLeader; }
uint64_t Group::last_index() const { return log_->entries.last(); }
uint64_t Group::committed() const { return status_.commit; }
const Position& Group::applied() const { return applied_; }
const std::string& Group::failure() const { return failure_; }
uint64_t Group::confirmed_read() const { return confirmed_read_; }
bool Group::needs_copy() const { return inbox_.needs_copy(); }

bool Group::has_caught_up() const {
  return applied_.term == term() && (is_leader() || applied_.index >= inbox_.first_commit());
}

bool Group::IsVoter() const { return std::ranges::binary_search(applied_.members.voters, self()); }

bool Group::IsFit() const {
  return eligible_ && !needs_copy() &&
         (in_memory_ || node_.disk_failure().empty() || !Follows(Rule::kWatchDisk));
}

// raft-rs panics if it wins with entries that are not durable.
bool Group::MayCampaign() const {
  return !failed() && IsVoter() && IsFit() && core_persisted_ == last_index();
}

std::vector<Group::Peer> Group::Peers() const {
  std::vector<Peer> peers;
  if (!is_leader()) return peers;
  for (const Other& other : others_) {
    const uint64_t ticks = others_.SilentTicks(other);
    peers.push_back({other.id, other.votes, other.matched,
                     ticks == kNever ? UINT64_MAX : ticks * Node::kTickMs,
                     other.matched < log_->entries.base()});
  }
  return peers;
}

uint64_t Group::Propose(std::string data, bool may_wait) {
  if (!is_leader() || status_.successor != 0 || data.size() > kPayloadBytesMax) return 0;
  timers_.Wake();
  const uint64_t index = last_index() + 1;
  holding.OnProposing(index, may_wait);
  Run({CoreAction::kPropose},
      {std::make_shared<const Entry>(Entry{index, term(), Entry::Kind::kData, std::move(data)})});
  Settle();
  return last_index() == index ? index : 0;
}

bool Group::Propose(Change change, MemberId member) {
  if (!is_leader() || status_.successor != 0 || status_.pending_change > applied_.index) {
    return false;
  }
  // Two changes that leaders of different terms propose need not have a majority in common.
  if (log_->entries.TermAt(committed()) != term()) return false;
  const MemberChange wanted{change, member};
  Members members = applied_.members;
  if ((member == self() && Follows(Rule::kRemovedLeader)) || !wanted.ApplyTo(members)) return false;
  timers_.Wake();
  const uint64_t index = last_index() + 1;
  holding.OnProposing(index, false);
  Run({.action = CoreAction::kProposeChange,
       .number = static_cast<uint64_t>(change),
       .member = member},
      {std::make_shared<const Entry>(
          Entry{index, term(), Entry::Kind::kMembers, wanted.Encode()})});
  Settle();
  return last_index() == index;
}

bool Group::has_next() const {
  if (failed() || applied_.index >= std::min(committed(), core_persisted_)) return false;
  const Entry& next = *log_->entries.At(applied_.index + 1);
  return next.kind == Entry::Kind::kData || MayApply(next);
}

bool Group::MayApply(const Entry& change) const {
  if (log_->durable_commit < change.index && Follows(Rule::kDurableChange)) return false;
  const MemberChange parsed = *MemberChange::Parse(change.data);
  if (!is_leader() || parsed.change != Change::kRemove || !Follows(Rule::kRemovalWaits))
    return true;
  // The owner may now close the removed voter, so the rest must be able to elect without it.
  Members members = applied_.members;
  if (!parsed.ApplyTo(members) || members.voters == applied_.members.voters) return true;
  size_t knowing = parsed.member == self() ? 0 : 1;
  for (const Other& other : others_) {
    knowing += other.votes && other.id != parsed.member && other.durable_commit >= change.index;
  }
  return knowing > members.voters.size() / 2;
}

std::shared_ptr<const Entry> Group::Next() {
  CHECK(has_next());
  EntryPtr entry = log_->entries.At(applied_.index + 1);
  CHECK(entry->index == applied_.index + 1);
  log_->applied = applied_.index = entry->index;
  applied_.term = entry->term;
  ShowStep(MemberStep::kApplied, *this, *log_);
  if (entry->kind == Entry::Kind::kMembers) {
    ApplyChange(*entry);
    Settle();
  } else {
    kept_.Trim();
    told_.has_next = has_next();
    if (wants_checkpoint()) Tell();
  }
  return entry;
}

std::optional<PayloadFile> Group::TakePayloadFile() {
  auto& files = log_->payload_files;
  auto own = files.extract({applied_.index, applied_.term});
  files.erase(files.begin(), files.lower_bound({applied_.index + 1, 0}));
  return own ? std::optional(std::move(own.mapped())) : std::nullopt;
}

std::vector<EntryPtr> Group::Unapplied() const {
  std::vector<EntryPtr> entries;
  if ((failed() && !is_contradicted()) || !log_->entries.Has(applied_.index, applied_.term))
    return entries;
  for (uint64_t index = applied_.index + 1; index <= log_->entries.last(); ++index) {
    const EntryPtr& entry = log_->entries.At(index);
    if (entry->kind == Entry::Kind::kData && !holding.IsFirst(*entry)) entries.push_back(entry);
  }
  return entries;
}

void Group::ApplyChange(const Entry& entry) {
  const MemberChange change = *MemberChange::Parse(entry.data);
  if (!change.ApplyTo(applied_.members)) return;
  timers_.Wake();
  base::RareState("members change");
  if (!IsVoter() && status_.role != CoreStatus::Role::kFollower && Follows(Rule::kRemovedLeader)) {
    // This spares the others their timeout, if the successor has every entry.
    HandOver();
    Run({CoreAction::kFollow});
  }
  others_.List(applied_.members, self());
  Run({.action = CoreAction::kApplyChange,
       .number = static_cast<uint64_t>(change.change),
       .member = change.member});
}

void Group::Checkpointed(const Position& position) {
  if (failed()) return;
  SIMULATOR_CHECK(position.index <= applied_.index);
  log_->checkpoint = std::max(log_->checkpoint, std::min(position.index, applied_.index));
  told_.wants_checkpoint = false;
  is_alone_in_checkpoint_ = IsOnlyVoter(position.members);
  if (in_memory_) return;
  node_.log_->NoteCheckpoint(*log_);
  if (node_.has_writes()) node_.AskForFlush();
}

void Group::DrainLog() {
  if (in_memory_) return;
  node_.log_->Drain(*log_);
  told_.drains_log = true;
  node_.AskForFlush();
}

bool Group::IsOnlyVoter(const Members& members) const {
  return members.voters.size() == 1 && members.voters.front() == self();
}

// A log that has lost its end looks like one that never had it. With a checkpoint that names no
// other voter, this member would then lead a second group on its own.
bool Group::wants_checkpoint() const {
  const bool has_new_voters =
      is_alone_in_checkpoint_ && !in_memory_ && !IsOnlyVoter(applied_.members);
  return !failed() && (log_->pressed || has_new_voters) && applied_.index > log_->checkpoint;
}

uint64_t Group::BeginRead() {
  if (!is_leader() || log_->entries.TermAt(committed()) != term()) return 0;
  timers_.Wake();
  Run({CoreAction::kRead, ++read_});
  Settle();
  return failed() ? 0 : read_;
}

void Group::Install(const Position& position) {
  CHECK(position.index >= applied_.index);
  if (failed()) return;
  if (Contradicts(*log_, position)) return Fail("a copy contradicts its log");
  if (position.index == applied_.index) return Checkpointed(position);
  SIMULATOR_CHECK(position.term >= applied_.term);
  SIMULATOR_CHECK(position.members.Has(self()));
  const MemberId known_leader = is_leader() || position.term > term() ? 0 : leader();
  base::RareState("a copy is installed");
  applied_ = position;
  log_->StartAt(position);
  Checkpointed(position);
  inbox_.ForgetCopy();
  NoteChange(true);
  // raft-rs takes no snapshot that is within its log, so it starts again, as after Open().
  StartCore();
  timers_.Wake();
  if (known_leader != 0) {
    // The answer tells the leader where to go on.
    inbox_.Step({.from = known_leader,
                 .to = self(),
                 .term = term(),
                 .index = position.index,
                 .log_term = position.term,
                 .kind = MessageKind::kAppend});
  }
  Settle();
}

void Group::Retain(uint64_t index) { kept_.Retain(index); }

void Group::Campaign() {
  if (is_leader() || !MayCampaign()) return;
  timers_.Wake();
  Run({CoreAction::kCampaign});
  Settle();
}

bool Group::HandOver(MemberId to) {
  const Other* successor = to == 0 ? others_.BestSuccessor() : others_.Find(to);
  if (!is_leader() || successor == nullptr || !successor->votes) return false;
  timers_.Wake();
  Run({.action = CoreAction::kHandOver, .member = successor->id});
  Tell();
  return !failed();
}

void Group::StepDown() {
  if (!is_leader()) return;
  timers_.Wake();
  Run({CoreAction::kFollow});
  Settle();
}

void Group::SetEligible(bool eligible) {
  if (std::exchange(eligible_, eligible) != eligible) OnFitnessChange();
}

void Group::Fail(std::string why) {
  timers_.Stop();
  failure_ = std::move(why);
  status_ = {.term = status_.term, .commit = status_.commit};
  outbox_.Clear();
  inbox_.ForgetCopy();
  Tell();
}

// Ends every call that has run raft-rs, and every write.
void Group::Settle() {
  if (failed()) return;
  OnDurable();
  early_election_.Continue();
  if (!is_leader() && applied_.members.voters.size() == 1 && MayCampaign()) {
    Run({CoreAction::kCampaign});
    timers_.Wake();
    OnDurable();
  }
  if (failed()) return;
  kept_.Trim();
  CheckLogOrder(*log_);
  SIMULATOR_CHECK(core_persisted_ == log_->persisted);
  holding.Settle();
  outbox_.TellCommit();
  Tell();
}

// `offered` has the entries that raft-rs may add to the log.
bool Group::Run(CoreCommand command, const std::vector<EntryPtr>& offered) {
  if (failed()) return false;
  command.base = log_->entries.base();
  command.last = last_index();
  command.applied = applied_.index;
  CoreOutcome outcome;
  if (!MartletRaftRun(core_, &command, &outcome)) {
    Fail("raft-rs has stopped: " + std::string(outcome.failure, outcome.failure_bytes));
    return false;
  }
  const CoreStatus before = std::exchange(status_, outcome.status);
  if (before.leader != leader() || before.term != term()) {
    timers_.OnElection();
    inbox_.OnElection();
    holding.OnElection();
    others_.ForgetProgress();
  }
  Store(outcome, offered);
  ShowStep(MemberStep::kRan, *this, *log_);
  SIMULATOR_CHECK(outcome.read <= read_);
  confirmed_read_ = std::max(confirmed_read_, outcome.read);
  for (size_t i = 0; i < outcome.peer_count; ++i) {
    if (Other* other = others_.Find(outcome.peers[i].id)) {
      SIMULATOR_CHECK(outcome.peers[i].matched <= last_index());
      other->matched = outcome.peers[i].matched;
      other->copies = outcome.peers[i].copies;
    }
  }
  for (size_t i = 0; i < outcome.message_count; ++i) outbox_.Emit(outcome.messages[i]);
  return true;
}

void Group::Store(const CoreOutcome& outcome, const std::vector<EntryPtr>& offered) {
  MemberLog& log = *log_;
  // Raft is safe only if terms and commits never go back, and a member votes once in a term.
  CHECK(term() >= log.term && committed() >= log.commit);
  CHECK(term() > log.term || log.vote == 0 || log.vote == status_.vote);
  bool vital = log.term != term() || log.vote != status_.vote;
  if (outcome.added > 0) {
    CHECK(outcome.first_added > log.commit);
    SIMULATOR_CHECK(!is_leader() || outcome.first_added == last_index() + 1);
    if (outcome.first_added <= last_index()) base::RareState("entries are replaced");
    vital |= holding.OnCut(outcome.first_added);
    log.CutAt(outcome.first_added);
    core_persisted_ = std::min(core_persisted_, log.persisted);
    for (const EntryPtr& entry : offered) {
      if (entry->index >= outcome.first_added) log.entries.Append(entry);
    }
    if (offered.empty()) {
      log.entries.Append(std::make_shared<const Entry>(
          Entry{outcome.first_added, term(), Entry::Kind::kData, holding.FirstEntry()}));
    }
    SIMULATOR_CHECK(last_index() + 1 == outcome.first_added + outcome.added);
  }
  CHECK(committed() <= last_index());
  SIMULATOR_CHECK(!is_leader() || status_.vote == self());
  SIMULATOR_CHECK(!is_leader() || last_term() == term());
  // An entry of an earlier term can be replaced even though a majority has it.
  SIMULATOR_CHECK(!is_leader() || committed() == log.commit ||
                  log.entries.TermAt(committed()) == term());
  for (uint64_t index = std::max(log.commit, log.entries.base()); index < committed(); ++index) {
    vital |=
        log.entries.At(index + 1)->kind == Entry::Kind::kMembers && Follows(Rule::kDurableChange);
  }
  log.term = term();
  log.vote = status_.vote;
  log.commit = committed();
  if (vital || outcome.added > 0) NoteChange(vital);
}

void Group::NoteChange(bool vital) {
  ++log_->version;
  if (vital) log_->vital_version = log_->version;
  if (in_memory_) return;
  node_.log_->Queue(log_, !vital && holding.OnEntries());
  node_.AskForFlush();
}

void Group::OnDurable() {
  MemberLog& log = *log_;
  if (in_memory_) log.persisted = last_index();
  if (log.persisted > core_persisted_) {
    core_persisted_ = log.persisted;
    Run({CoreAction::kPersisted, log.persisted, log.entries.TermAt(log.persisted)});
  }
  if (in_memory_) {
    log.durable_version = log.version;
    log.durable_commit = log.commit;
  }
  outbox_.Release();
}

void Group::OnUnreachable(MemberId member) {
  if (is_leader()) Run({.action = CoreAction::kReportUnreachable, .member = member});
}

void Group::OnFitnessChange() {
  if (failed()) return;
  if (!is_leader()) timers_.RevokeRest();
  timers_.Wake();
  if (!IsFit()) HandOver();
  Settle();
}

void Group::Tell() {
  Told told{term(),
            leader(),
            status_.successor,
            last_index(),
            committed(),
            holding.by_all(),
            std::min(committed(), core_persisted_),
            confirmed_read_,
            0,
            has_next(),
            needs_copy(),
            wants_checkpoint(),
            drains_log(),
            failed()};
  for (const Other& other : others_) told.learned += other.votes ? 0 : other.matched;
  if (std::exchange(told_, told) == told || std::exchange(changed_, true)) return;
  node_.changed_.push_back(id());
  node_.AskForFlush();
}

}  // namespace martlet::raft
