// What goes into raft-rs, and when what comes out may leave.
#include <algorithm>
#include <utility>

#include "raft/group.h"
#include "raft/node.h"
#include "raft/shared_log.h"

namespace martlet::raft {
namespace {

// Raft repeats what is dropped.
constexpr size_t kHeldMax = 4096;

bool IsAnswer(MessageKind kind) {
  return kind == MessageKind::kAppendAnswer || kind == MessageKind::kHeartbeatAnswer ||
         kind == MessageKind::kVoteAnswer || kind == MessageKind::kPreVoteAnswer;
}

bool IsOfLeader(MessageKind kind) {
  return kind == MessageKind::kAppend || kind == MessageKind::kHeartbeat ||
         kind == MessageKind::kSnapshot || kind == MessageKind::kCommit ||
         kind == MessageKind::kTimeoutNow;
}

}  // namespace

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
    RevokeRest();
    for (Other& other : others_) other = {other.id, other.votes, other.heard, other.unfit};
    if (leader() != 0) retried_early_ = false;
  }
  Store(outcome, offered);
  confirmed_read_ = std::max(confirmed_read_, outcome.read);
  for (size_t i = 0; i < outcome.peer_count; ++i) {
    if (Other* other = Find(outcome.peers[i].id)) {
      other->matched = outcome.peers[i].matched;
      other->copies = outcome.peers[i].copies;
    }
  }
  for (size_t i = 0; i < outcome.message_count; ++i) Emit(outcome.messages[i]);
  return true;
}

void Group::Store(const CoreOutcome& outcome, const std::vector<EntryPtr>& offered) {
  MemberLog& log = *log_;
  if (outcome.added > 0) {
    log.CutAt(outcome.first_added);
    core_persisted_ = std::min(core_persisted_, log.persisted);
    for (const EntryPtr& entry : offered) {
      if (entry->index >= outcome.first_added) log.entries.Append(entry);
    }
    if (offered.empty()) {
      log.entries.Append(std::make_shared<const Entry>(Entry{outcome.first_added, term()}));
    }
  }
  bool vital = log.term != term() || log.vote != status_.vote;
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
  node_.log_->Queue(log_);
  node_.AskForFlush();
}

Message Group::MessageTo(MemberId to, MessageKind kind) const {
  return {id(), {.from = self(), .to = to, .term = term(), .kind = kind}};
}

void Group::Emit(const PlainMessage& plain) {
  Message message{id(), plain};
  message.entries.reserve(plain.count);
  for (uint64_t i = 1; i <= plain.count; ++i) {
    message.entries.push_back(log_->entries.At(plain.index + i));
  }
  message.rests = plain.kind == MessageKind::kHeartbeat
                      ? offers_rest_
                      : plain.kind == MessageKind::kHeartbeatAnswer && rests_;
  // These promise nothing about the sender's own log, so they need not wait for its entries.
  const bool is_early = IsOfLeader(plain.kind) || plain.kind == MessageKind::kHeartbeatAnswer;
  uint64_t version = is_early ? log_->vital_version : log_->version;
  if (!Follows(is_early ? Rule::kDurableTerm : Rule::kDurableAnswers)) version = 0;
  if (version <= log_->durable_version) {
    Send(std::move(message));
  } else if (held_.size() < kHeldMax) {
    held_.push_back({version, std::move(message)});
  }
}

void Group::Send(Message message) {
  message.mark = IsOfLeader(message.plain.kind) ? matched_by_all_ : log_->durable_commit;
  message.unfit = !IsFit();
  node_.Post(std::move(message));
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
  size_t waiting = 0;
  for (Held& held : held_) {
    if (held.version <= log.durable_version) {
      Send(std::move(held.message));
    } else if (Held& place = held_[waiting++]; &place != &held) {
      place = std::move(held);
    }
  }
  held_.resize(waiting);
}

void Group::TellCommit() {
  if (!is_leader() || told_commit_ == committed() || log_->vital_version > log_->durable_version) {
    return;
  }
  told_commit_ = committed();
  for (const Other& other : others_) {
    if (other.copies) continue;
    Message message = MessageTo(other.id, MessageKind::kCommit);
    message.plain.commit = committed();
    message.plain.commit_term = log_->entries.TermAt(committed());
    Send(std::move(message));
  }
}

// Returns false if the message is not for this member, or cannot be true.
bool Group::Receive(const Message& message) {
  const PlainMessage& plain = message.plain;
  if (failed() || plain.to != self() || !Admits(message)) return false;
  const bool is_current = plain.term == term();
  Other* const sender = Find(plain.from);
  const bool agrees_to_rest = message.rests && is_current && offers_rest_ && sender != nullptr &&
                              plain.kind == MessageKind::kHeartbeatAnswer;
  // Answers to heartbeats are what an idle leader hears; late ones need not wake it.
  const bool is_routine = is_current && is_leader() &&
                          plain.kind == MessageKind::kHeartbeatAnswer &&
                          (agrees_to_rest || !rests_);
  if (!is_routine) Wake();
  if (sender != nullptr) {
    if (plain.kind != MessageKind::kWake) sender->heard = node_.now_;
    sender->unfit = message.unfit;
    sender->rests = agrees_to_rest;
    if (IsAnswer(plain.kind))
      sender->durable_commit = std::max(sender->durable_commit, message.mark);
  }

  switch (plain.kind) {
    case MessageKind::kWake:
      break;
    case MessageKind::kCommit:
      if (is_current && plain.from == leader()) {
        Run({CoreAction::kCommit, plain.commit, plain.commit_term});
      }
      break;
    case MessageKind::kAppend:
    case MessageKind::kSnapshot:
      ReceiveAppend(message);
      break;
    case MessageKind::kTimeoutNow:
      if (MayCampaign()) Step(plain);
      break;
    case MessageKind::kHeartbeat:
      if (message.rests && is_current && plain.from == leader() && plain.commit == last_index() &&
          node_.KeepsAlive(ServerOf(plain.from))) {
        rests_with_ = plain.from;
        Rest();
      }
      Step(plain);
      break;
    default:
      Step(plain);
  }
  if (IsOfLeader(plain.kind) && plain.from == leader()) matched_by_all_ = message.mark;
  Settle();
  return true;
}

// Keeps from raft-rs what would make it panic.
bool Group::Admits(const Message& message) {
  const PlainMessage& plain = message.plain;
  if (IsAnswer(plain.kind) && Find(plain.from) == nullptr) return false;
  switch (plain.kind) {
    case MessageKind::kHeartbeat:
      if (plain.term < term() || plain.commit <= last_index()) return true;
      if (Follows(Rule::kRetireLostMember)) Fail("it has lost entries that it had confirmed");
      return false;
    case MessageKind::kAppendAnswer:
      return plain.term != term() || plain.index <= last_index();
    case MessageKind::kVoteAnswer:
    case MessageKind::kPreVoteAnswer:
      // It has not asked yet.
      return plain.reject || core_persisted_ == last_index();
    default:
      return true;
  }
}

void Group::Step(const PlainMessage& plain, const std::vector<EntryPtr>& entries) {
  std::vector<PlainEntry> described;
  described.reserve(entries.size());
  for (const EntryPtr& entry : entries) {
    described.push_back({entry->term, 0, entry->kind == Entry::Kind::kMembers});
  }
  Run({.action = CoreAction::kStep, .message = &plain, .entries = described.data()}, entries);
}

// A snapshot is an empty append at the start of the leader's log: who can take it needs no copy.
void Group::ReceiveAppend(const Message& message) {
  const EntryRange& entries = log_->entries;
  const uint64_t backlog = entries.Weight(applied_.index, std::min(committed(), core_persisted_)) +
                           entries.Weight(core_persisted_, last_index());
  if (!message.entries.empty() && backlog > node_.tuning_.backlog_bytes) return;

  PlainMessage plain = message.plain;
  plain.kind = MessageKind::kAppend;
  const bool matches = plain.index < committed() || entries.Has(plain.index, plain.log_term);
  Step(plain, message.entries);
  if (plain.term != term() || plain.from != leader()) return;
  if (!matches && message.plain.kind == MessageKind::kSnapshot) {
    copy_index_ = plain.index;
    copy_term_ = plain.term;
  } else if (matches && (plain.term > copy_term_ || plain.index >= copy_index_)) {
    copy_index_ = 0;
  }
}

void Group::OnUnreachable(MemberId member) {
  if (is_leader()) Run({.action = CoreAction::kReportUnreachable, .member = member});
}

}  // namespace martlet::raft
