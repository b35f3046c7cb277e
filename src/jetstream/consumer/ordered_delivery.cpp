#include "jetstream/consumer/ordered_delivery.h"

#include <algorithm>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "jetstream/consumer/consumer_row.h"
#include "jetstream/stream/stream.h"

namespace martlet::jetstream {

OrderedDelivery::OrderedDelivery(ConsumerContext& consumer, ConsumerCursor& cursor,
                                 ConsumerAcks& acks, ConsumerCheckpoint& checkpoint, KeyRule rule)
    : consumer_(consumer),
      context_(consumer.context()),
      cursor_(cursor),
      acks_(acks),
      checkpoint_(checkpoint),
      rule_(std::move(rule)) {}

// The index has the subject, so only a header costs a read. The text is valid until the next one.
std::string_view OrderedDelivery::KeyText(uint64_t sequence, bool& is_unreadable) {
  const store::MessageLog& log = consumer_.stream().log();
  store::StoredMessage message;
  if (rule_.reads_headers()) {
    is_unreadable = !log.ReadHead(sequence, message);
  } else {
    const store::Subject* const subject = log.SubjectOf(sequence);
    is_unreadable = subject == nullptr;
    if (!is_unreadable) message.subject = subject->text();
  }
  context_.steps += StepsFor(message.body.size());
  return is_unreadable ? "" : rule_.TextOf(message.subject, message.headers, key_buffer_);
}

bool OrderedDelivery::AdoptPending() {
  bool is_unreadable = false;
  for (const auto& [sequence, pending] : acks_.state().pending()) {
    keys_.AddOut(sequence, HashOfKey(KeyText(sequence, is_unreadable)));
    if (is_unreadable) return false;
  }
  return true;
}

void OrderedDelivery::Restore(const QueueRecord& record) {
  for (size_t at = 0; at + 2 < record.leases.size(); at += 3) {
    const auto sequence = static_cast<uint64_t>(record.leases[at]);
    if (sequence < cursor_.next())
      SetLease(sequence, {static_cast<uint64_t>(record.leases[at + 1]), record.leases[at + 2]});
  }
  ReadKeyList(record.keys, [&](uint64_t sequence, KeyHash key) {
    if (acks_.state().IsPending(sequence) || leases_.contains(sequence))
      return keys_.AddOut(sequence, key);
    if (sequence < cursor_.next() && cursor_.MayWant(sequence)) keys_.AddHeld(sequence, key);
  });
  if (keys_.held() > 0) WantSurvey();
}

void OrderedDelivery::Record(QueueRecord& record, const std::vector<uint64_t>* only) const {
  KeyListWriter add_key(record.keys);
  const auto add_lease = [&](uint64_t sequence, const Lease& lease) {
    record.leases.insert(
        record.leases.end(),
        {static_cast<int64_t>(sequence), static_cast<int64_t>(lease.deliveries), lease.until_ns});
  };
  if (only == nullptr) {
    keys_.table().ForEach(add_key);
    for (const auto& [sequence, lease] : leases_) add_lease(sequence, lease);
    return;
  }
  for (const uint64_t sequence : *only) {
    if (const KeyHash key = keys_.table().Find(sequence); key != kNoKey) add_key(sequence, key);
    if (const auto found = leases_.find(sequence); found != leases_.end())
      add_lease(sequence, found->second);
  }
}

void OrderedDelivery::FillRow(OrderRow& row) const {
  row.held = keys_.held();
  row.keys = keys_.busy_keys();
  if (row.held == 0) return;
  row.largest_held = std::min(largest_.held, row.held);
  row.blocking_sequence = largest_.oldest;
  if (acks_.state().IsPending(largest_.oldest))
    row.blocking_deliveries = acks_.state().Redeliveries(largest_.oldest) + 1;
  if (const auto lease = leases_.find(largest_.oldest); lease != leases_.end())
    row.blocking_deliveries = lease->second.deliveries;
}

FoundDelivery OrderedDelivery::FindNext(size_t window, NextDelivery& next) {
  Stream& stream = consumer_.stream();
  for (const Slice slice(context_); slice.has_room();) {
    uint64_t sequence = keys_.next_ready();
    next.was_held = sequence != 0;
    bool is_unreadable = false;
    if (!next.was_held) {
      if (keys_.held() >= window || leases_.size() >= kLeasesMax || cursor_.undelivered() == 0)
        return FoundDelivery::kNothing;
      sequence = cursor_.has_selected() ? cursor_.next_selected() : cursor_.NextMatch();
      if (stream.IsHidden(sequence)) return FoundDelivery::kNothing;
      next.key = HashOfKey(KeyText(sequence, is_unreadable));
      if (!is_unreadable && keys_.IsBusy(next.key)) {
        cursor_.Advance(sequence);
        keys_.AddHeld(sequence, next.key);
        NoteChanged(sequence);
        continue;
      }
    }
    if (is_unreadable && !rule_.reads_headers()) return FoundDelivery::kUnreadable;
    if (!is_unreadable && consumer_.Read(sequence, next.message)) {
      if (!next.was_held || cursor_.filter().Matches(next.message.subject))
        return FoundDelivery::kMessage;
      OnEnded(sequence);  // it could not be read when the filter changed
      continue;
    }
    if (!stream.DropDamaged(sequence)) return FoundDelivery::kUnreadable;
  }
  consumer_.ContinueDelivery();
  return FoundDelivery::kBlocked;
}

void OrderedDelivery::OnDelivered(const NextDelivery& next) {
  const uint64_t sequence = next.message.sequence;
  if (next.again) {
    rejected_.erase(sequence);
    return;
  }
  SIMULATOR_CHECK(next.was_held || !keys_.IsBusy(next.key));
  next.was_held ? keys_.Release(sequence) : keys_.AddOut(sequence, next.key);
  SIMULATOR_CHECK(next.key == kNoKey || keys_.IsOut(sequence));
}

void OrderedDelivery::OnFinalAnswer(uint64_t sequence, uint64_t deliveries) {
  if (IsLeasedTo(sequence, deliveries)) return EndLease(sequence);
  if (deliveries <= acks_.state().Redeliveries(sequence)) LeaseToWorker(sequence);
}

void OrderedDelivery::OnRejected(uint64_t sequence, uint64_t deliveries) {
  if (IsLeasedTo(sequence, deliveries)) return EndLease(sequence);
  if (keys_.IsOut(sequence) && deliveries > acks_.state().Redeliveries(sequence))
    rejected_.insert(sequence);
}

void OrderedDelivery::OnProgress(uint64_t sequence, uint64_t deliveries) {
  rejected_.erase(sequence);
  if (!IsLeasedTo(sequence, deliveries)) return;
  const uint64_t latest = leases_.at(sequence).deliveries;
  SetLease(sequence, {latest, After(context_.now(), acks_.AckWaitAfter(latest - 1))});
  NoteChanged(sequence);
}

void OrderedDelivery::OnEnded(uint64_t sequence) {
  if (leases_.contains(sequence) || !keys_.End(sequence)) return;
  rejected_.erase(sequence);
  NoteChanged(sequence);
  // The key may have a successor, or the window room.
  if (keys_.ready() > 0 || cursor_.undelivered() > 0) consumer_.WantDelivery();
}

void OrderedDelivery::OnRemoved(uint64_t sequence) {
  LeaseToWorker(sequence);
  OnEnded(sequence);
}

void OrderedDelivery::OnEmptied() {
  for (const auto& [sequence, pending] : acks_.state().pending()) LeaseToWorker(sequence);
  const KeyOrder before = std::exchange(keys_, {});
  for (const auto& [sequence, lease] : leases_)
    keys_.AddOut(sequence, before.table().Find(sequence));
  rejected_.clear();
  checkpoint_.ChangeAll();
}

void OrderedDelivery::OnNewFilter() {
  std::vector<uint64_t> unwanted;
  keys_.table().ForEach([&](uint64_t sequence, KeyHash /*key*/) {
    if (!keys_.IsOut(sequence) && !cursor_.MayWant(sequence)) unwanted.push_back(sequence);
  });
  for (const uint64_t sequence : unwanted) OnEnded(sequence);
}

void OrderedDelivery::NoteChanged(uint64_t sequence) {
  acks_.OnQueueChanged(sequence);
  if (keys_.held() > 0) WantSurvey();
}

bool OrderedDelivery::IsLeasedTo(uint64_t sequence, uint64_t deliveries) const {
  const auto found = leases_.find(sequence);
  return found != leases_.end() && deliveries >= found->second.deliveries;
}

void OrderedDelivery::LeaseToWorker(uint64_t sequence) {
  if (!keys_.IsOut(sequence) || !acks_.IsWithWorker(sequence) || rejected_.contains(sequence))
    return;
  const AckState& state = acks_.state();
  // A NAK with a long delay, which an earlier leader has had, puts its time ahead.
  const int64_t since = std::min(state.pending().at(sequence).time_ns, context_.now());
  SetLease(sequence, {state.Redeliveries(sequence) + 1, After(since, acks_.AckWaitOf(sequence))});
  NoteChanged(sequence);
  // In the commit that removes the message, or a start would take that for acknowledged.
  checkpoint_.Change(true);
}

void OrderedDelivery::SetLease(uint64_t sequence, Lease lease) {
  Lease& own = leases_[sequence];
  lease_ends_.erase({own.until_ns, sequence});
  own = lease;
  lease_ends_.emplace(lease.until_ns, sequence);
  CHECK(lease_ends_.size() == leases_.size());
  context_.ArmAt(lease_timer_, lease_ends_.begin()->first);
}

void OrderedDelivery::EndLease(uint64_t sequence) {
  lease_ends_.erase({leases_.at(sequence).until_ns, sequence});
  leases_.erase(sequence);
  CHECK(lease_ends_.size() == leases_.size());
  // A dying message keeps its key.
  if (!acks_.state().IsPending(sequence)) OnEnded(sequence);
  NoteChanged(sequence);
}

void OrderedDelivery::OnLeaseTimer() {
  while (!lease_ends_.empty() && lease_ends_.begin()->first <= context_.now())
    EndLease(lease_ends_.begin()->second);
  if (!lease_ends_.empty()) context_.ArmAt(lease_timer_, lease_ends_.begin()->first);
}

void OrderedDelivery::WantSurvey() {
  constexpr uint64_t kSurveyMs = 500;
  if (!survey_timer_.armed()) context_.timers.Arm(survey_timer_, kSurveyMs);
}

void OrderedDelivery::Survey() { largest_ = keys_.LargestBacklog(); }

// Whatever keeps a key busy must be able to end.
void OrderedDelivery::CheckInvariants() const {
  keys_.CheckInvariants();
  keys_.table().ForEach([&](uint64_t sequence, KeyHash /*key*/) {
    const bool is_out = keys_.IsOut(sequence);
    SIMULATOR_CHECK(sequence < cursor_.next());
    SIMULATOR_CHECK(is_out == (acks_.state().IsPending(sequence) || leases_.contains(sequence)));
    SIMULATOR_CHECK(is_out || consumer_.stream().log().Has(sequence));
  });
  SIMULATOR_CHECK(leases_.empty() || lease_timer_.armed());
}

}  // namespace martlet::jetstream
