#include "jetstream/ack_state.h"

#include <algorithm>
#include <utility>

namespace martlet::jetstream {

uint64_t AckState::Redeliveries(uint64_t sequence) const {
  const auto found = redelivered_.find(sequence);
  return found == redelivered_.end() ? 0 : found->second;
}

uint64_t AckState::Deliver(uint64_t sequence, int64_t now_ns, bool awaits_ack) {
  const uint64_t delivery = ++delivered_.consumer;
  delivered_.stream = std::max(delivered_.stream, sequence);
  if (!awaits_ack) {
    floor_ = delivered_;
    return delivery;
  }
  const auto [pending, is_new] = pending_.try_emplace(sequence, Pending{delivery, now_ns});
  if (!is_new) pending->second.time_ns = now_ns;
  return delivery;
}

// The floor moves only when the gap behind it closes.
void AckState::MoveFloor(uint64_t sequence, uint64_t delivery) {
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
  redelivered_.erase(sequence);
  NotAgain(sequence);
  const auto found = pending_.find(sequence);
  if (found == pending_.end()) return false;
  const uint64_t delivery = found->second.delivery;
  pending_.erase(found);
  MoveFloor(sequence, delivery);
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
    redelivered_.erase(one);
    NotAgain(one);
    pending_.erase(pending_.begin());
  }
  if (pending_.empty()) floor_ = delivered_;
  return others;
}

void AckState::Postpone(uint64_t sequence, int64_t time_ns) {
  const auto found = pending_.find(sequence);
  if (found != pending_.end()) found->second.time_ns = time_ns;
}

void AckState::GiveUp(uint64_t sequence) {
  pending_.erase(sequence);
  NotAgain(sequence);
  CountAgain(sequence);
}

void AckState::Forget(uint64_t sequence) {
  redelivered_.erase(sequence);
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
      pending_.erase(pending_.begin());
    }
    floor_.stream = sequence - 1;
  }
  absl::erase_if(redelivered_, [&](const auto& one) { return one.first < sequence; });
  if (pending_.empty()) floor_ = delivered_;
}

void AckState::Again(uint64_t sequence) {
  if (is_again_.insert(sequence).second) again_.push_back(sequence);
}

void AckState::NotAgain(uint64_t sequence) {
  if (is_again_.erase(sequence) == 0) return;
  again_.erase(std::find(again_.begin(), again_.end(), sequence));
}

void AckState::Restore(SequencePair delivered, SequencePair floor, PendingMap pending,
                       absl::flat_hash_map<uint64_t, uint64_t> redelivered) {
  *this = {};
  delivered_ = delivered;
  floor_ = floor;
  pending_ = std::move(pending);
  redelivered_ = std::move(redelivered);
}

}  // namespace martlet::jetstream
