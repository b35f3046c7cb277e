#include "jetstream/consumer/consumer_state.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

namespace martlet::jetstream {
namespace {

template <class Number, size_t kColumns>
void AddRows(const std::vector<Number>& list,
             absl::btree_map<uint64_t, std::array<Number, kColumns>>& rows) {
  for (size_t at = 0; at + kColumns <= list.size(); at += kColumns) {
    // Most are new deliveries, which belong at the end.
    const auto row = rows.try_emplace(rows.end(), static_cast<uint64_t>(list[at]));
    std::copy_n(&list[at], kColumns, row->second.begin());
  }
}

template <class Rows, class Number>
void ListRows(const Rows& rows, std::vector<Number>& list) {
  for (const auto& [sequence, row] : rows) list.insert(list.end(), row.begin(), row.end());
}

}  // namespace

ConsumerState::ConsumerState(ConsumerRecord record) : head_(std::move(record)) {
  AddRows(std::exchange(head_.pending, {}), pending_);
  AddRows(std::exchange(head_.redelivered, {}), redelivered_);
  ApplyPulls(std::exchange(head_.pulls, {}));
  head_.next = head_.position();
  if (const auto queue = std::exchange(head_.queue, std::nullopt)) ApplyQueue({}, *queue);
}

// A message keeps its key until it ends, so the keys of a change are either known or new.
void ConsumerState::ApplyQueue(const std::vector<uint64_t>& messages, const QueueRecord& record) {
  if (queue_ == nullptr) {
    queue_ = std::make_unique<Queue>();
    queue_->epoch_ns = record.epoch_ns;
  }
  std::vector<uint64_t> with_keys;
  ReadKeyList(record.keys, [&](uint64_t sequence, KeyHash key) {
    if (!messages.empty()) with_keys.push_back(sequence);
    queue_->keys.Append(sequence, key);
  });
  for (const uint64_t sequence : messages) {
    if (!std::ranges::binary_search(with_keys, sequence)) queue_->keys.Erase(sequence);
    queue_->leases.erase(sequence);
    queue_->dying.erase(sequence);
  }
  AddRows(record.leases, queue_->leases);
  for (const DyingRecord& dying : record.dying) queue_->dying[dying.sequence] = dying.reason;
}

// The head keeps the last ended request of each inbox, for InheritedInboxes.
void ConsumerState::ApplyPulls(const std::vector<PullRequest>& pulls) {
  constexpr size_t kEndedMax = 128;
  for (const PullRequest& pull : pulls) {
    if (!pull.has_ended) {
      waiting_.insert_or_assign(pull.id, pull);
      continue;
    }
    waiting_.erase(pull.id);
    if (pull.expires_ns == 0 && pull.heartbeat_ns == 0) continue;
    std::erase_if(head_.pulls, [&](const PullRequest& one) { return one.reply == pull.reply; });
    if (head_.pulls.size() == kEndedMax) head_.pulls.erase(head_.pulls.begin());
    head_.pulls.push_back(pull);
  }
}

void ConsumerState::Apply(const ConsumerChange& change, int64_t now_ns) {
  const bool settles = change.messages.size() > change.pending.size() / 3;
  if (change.delivered != head_.delivered) head_.delivered_at_ns = now_ns;
  if (change.floor != head_.floor || settles) head_.acked_at_ns = now_ns;
  head_.next = change.next;
  head_.delivered = change.delivered;
  head_.floor = change.floor;
  for (const uint64_t sequence : change.messages) {
    pending_.erase(sequence);
    redelivered_.erase(sequence);
  }
  AddRows(change.pending, pending_);
  AddRows(change.redelivered, redelivered_);
  ApplyPulls(change.pulls);
  if (change.queue) ApplyQueue(change.messages, *change.queue);
}

void ConsumerState::Replace(ConsumerRecord record, int64_t now_ns) {
  if (record.created_ns == head_.created_ns) {
    record.delivered_at_ns = record.delivered == head_.delivered ? head_.delivered_at_ns : now_ns;
    record.acked_at_ns = record.floor == head_.floor ? head_.acked_at_ns : now_ns;
  }
  *this = ConsumerState(std::move(record));
}

ConsumerRecord ConsumerState::Record() const {
  ConsumerRecord record = head_;
  ListRows(pending_, record.pending);
  ListRows(redelivered_, record.redelivered);
  for (const auto& [id, pull] : waiting_) record.pulls.push_back(pull);
  std::erase_if(record.selected, [&](uint64_t sequence) { return sequence < record.next; });
  if (queue_ == nullptr) return record;
  QueueRecord& queue = record.queue.emplace();
  queue.epoch_ns = queue_->epoch_ns;
  queue_->keys.ForEach(KeyListWriter(queue.keys));
  ListRows(queue_->leases, queue.leases);
  for (const auto& [sequence, reason] : queue_->dying) queue.dying.push_back({sequence, reason});
  record.set_position(head_.next);
  return record;
}

}  // namespace martlet::jetstream
