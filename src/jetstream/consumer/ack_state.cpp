#include "jetstream/consumer/ack_state.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/simulator_hooks.h"

namespace martlet::jetstream {

uint64_t AckState::Redeliveries(uint64_t sequence) const {
  const auto found = redelivered_.find(sequence);
  return found == redelivered_.end() ? 0 : found->second;
}

void AckState::NoteChanged(uint64_t sequence) {
  constexpr size_t kFew = 256;
  if (!changed_) return;
  changed_->push_back(sequence);
  const size_t keys = keys_ == nullptr ? 0 : keys_->table().size();
  if (changed_->size() > kFew + pending_.size() + redelivered_.size() + keys) changed_.reset();
}

void AckState::AllowAnyOrder(const KeyOrder* keys) {
  keys_ = keys;
  if (first_deliveries_ == nullptr) {
    first_deliveries_ = std::make_unique<absl::btree_multiset<uint64_t>>();
    for (const auto& [sequence, pending] : pending_) first_deliveries_->insert(pending.delivery);
  }
  FindFloor();
}

void AckState::OnOtherChange(uint64_t sequence) {
  NoteChanged(sequence);
  FindFloor();
}

void AckState::Revive(uint64_t sequence, uint64_t delivery, int64_t now_ns) {
  if (!pending_.try_emplace(sequence, Pending{delivery, now_ns}).second) return;
  first_deliveries_->insert(delivery);
  // GiveUp() has counted a delivery that never was.
  if (const auto found = redelivered_.find(sequence);
      found != redelivered_.end() && --found->second == 0)
    redelivered_.erase(found);
  OnOtherChange(sequence);
}

void AckState::FindFloor() {
  const auto below = [](uint64_t first, uint64_t last) {
    return std::min(std::max<uint64_t>(first, 1) - 1, last);
  };
  floor_ = delivered_;
  if (!pending_.empty()) {
    floor_ = {below(*first_deliveries_->begin(), floor_.consumer),
              below(pending_.begin()->first, floor_.stream)};
  }
  if (keys_ != nullptr && keys_->table().size() > 0)
    floor_.stream = below(keys_->table().first(), floor_.stream);
}

void AckState::ErasePending(PendingMap::iterator pending) {
  if (first_deliveries_ != nullptr) [[unlikely]] {
    const auto first = first_deliveries_->find(pending->second.delivery);
    CHECK(first != first_deliveries_->end());
    first_deliveries_->erase(first);
  }
  pending_.erase(pending);
}

uint64_t AckState::Deliver(uint64_t sequence, int64_t now_ns, bool awaits_ack) {
  SIMULATOR_CHECK(sequence > floor_.stream);
  const uint64_t delivery = ++delivered_.consumer;
  delivered_.stream = std::max(delivered_.stream, sequence);
  if (!awaits_ack) {
    floor_ = delivered_;
    return delivery;
  }
  const size_t before = pending_.size();
  pending_.try_emplace(pending_.end(), sequence, Pending{delivery, now_ns})->second.time_ns =
      now_ns;
  if (first_deliveries_ != nullptr && pending_.size() > before) [[unlikely]]
    first_deliveries_->insert(first_deliveries_->end(), delivery);
  NoteChanged(sequence);
  return delivery;
}

// The floor moves only when the gap behind it closes.
void AckState::MoveFloor(uint64_t sequence, uint64_t delivery) {
  if (first_deliveries_ != nullptr) [[unlikely]]
    return FindFloor();
  if (pending_.empty()) {
    floor_ = delivered_;
    return;
  }
  if (delivery != floor_.consumer + 1) return;
  floor_ = {delivery, sequence};
  const auto next = pending_.upper_bound(sequence);
  if (next != pending_.end()) floor_ = {next->second.delivery - 1, next->first - 1};
}

bool AckState::Ack(uint64_t sequence) {
  Forget(sequence);
  const auto found = pending_.find(sequence);
  if (found == pending_.end()) return false;
  const uint64_t delivery = found->second.delivery;
  ErasePending(found);
  NoteChanged(sequence);
  MoveFloor(sequence, delivery);
  SIMULATOR_CHECK(pending_.empty() || pending_.begin()->first > floor_.stream);
  return true;
}

std::vector<uint64_t> AckState::AckAll(uint64_t sequence, uint64_t delivery, bool& changed) {
  std::vector<uint64_t> others;
  const auto own = pending_.find(sequence);
  changed = own != pending_.end() || (delivery > floor_.consumer && sequence > floor_.stream);
  if (!changed) return others;
  // The number of a redelivery would put the floor above later messages that are still pending.
  floor_ = {own == pending_.end() ? delivery : own->second.delivery, sequence};
  while (!pending_.empty() && pending_.begin()->first <= sequence) {
    const uint64_t one = pending_.begin()->first;
    if (one != sequence) others.push_back(one);
    Forget(one);
    NoteChanged(one);
    pending_.erase(pending_.begin());
  }
  if (pending_.empty()) floor_ = delivered_;
  return others;
}

void AckState::Postpone(uint64_t sequence, int64_t time_ns) {
  const auto found = pending_.find(sequence);
  if (found == pending_.end()) return;
  found->second.time_ns = time_ns;
  NoteChanged(sequence);
}

void AckState::GiveUp(uint64_t sequence) {
  if (const auto found = pending_.find(sequence); found != pending_.end()) ErasePending(found);
  NotAgain(sequence);
  CountAgain(sequence);
  if (first_deliveries_ != nullptr) FindFloor();
}

void AckState::Forget(uint64_t sequence) {
  if (redelivered_.erase(sequence) > 0) NoteChanged(sequence);
  NotAgain(sequence);
}

void AckState::ForgetBelow(uint64_t sequence) {
  if (sequence == 0) return;
  if (delivered_.stream < sequence - 1) delivered_.stream = sequence - 1;
  if (floor_.stream < sequence - 1) {
    while (!pending_.empty() && pending_.begin()->first < sequence) {
      const auto first = pending_.begin();
      floor_.consumer = std::max(floor_.consumer, first->second.delivery);
      Forget(first->first);
      NoteChanged(first->first);
      ErasePending(first);
    }
    floor_.stream = sequence - 1;
  }
  while (!redelivered_.empty() && redelivered_.begin()->first < sequence) {
    Forget(redelivered_.begin()->first);
  }
  if (first_deliveries_ != nullptr) return FindFloor();
  if (pending_.empty()) floor_ = delivered_;
}

std::vector<uint64_t> AckState::ListAgain() const {
  std::vector<uint64_t> sequences;
  sequences.reserve(again_.size());
  for (const auto& [ticket, sequence] : again_) sequences.push_back(sequence);
  return sequences;
}

void AckState::Again(uint64_t sequence) {
  const uint64_t ticket = again_.empty() ? 0 : again_.rbegin()->first + 1;
  if (tickets_.emplace(sequence, ticket).second) again_.emplace(ticket, sequence);
  CHECK(again_.size() == tickets_.size());
}

void AckState::NotAgain(uint64_t sequence) {
  const auto found = tickets_.find(sequence);
  if (found == tickets_.end()) return;
  again_.erase(found->second);
  tickets_.erase(found);
  CHECK(again_.size() == tickets_.size());
}

void AckState::Restore(SequencePair delivered, SequencePair floor, PendingMap pending,
                       RedeliveryMap redelivered) {
  *this = {};
  delivered_ = delivered;
  floor_ = floor;
  pending_ = std::move(pending);
  redelivered_ = std::move(redelivered);
}

void AckState::CheckInvariants() const {
  SIMULATOR_CHECK(floor_.stream <= delivered_.stream);
  SIMULATOR_CHECK(first_deliveries_ == nullptr || first_deliveries_->size() == pending_.size());
  SIMULATOR_CHECK(keys_ == nullptr || keys_->table().size() == 0 ||
                  keys_->table().first() > floor_.stream);
  for (const auto& [sequence, pending] : pending_) {
    SIMULATOR_CHECK(sequence > floor_.stream && sequence <= delivered_.stream);
    SIMULATOR_CHECK(pending.delivery <= delivered_.consumer);
  }
  for (const auto& [sequence, times] : redelivered_)
    SIMULATOR_CHECK(times > 0 && sequence <= delivered_.stream);
  for (const auto& [ticket, sequence] : again_) SIMULATOR_CHECK(IsPending(sequence));
}

}  // namespace martlet::jetstream
