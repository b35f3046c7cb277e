#include "jetstream/consumer/key_order.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/simulator_hooks.h"
#include "base/varint.h"

namespace martlet::jetstream {

KeyOrder::Backlog KeyOrder::LargestBacklog() const {
  Backlog largest;
  for (const auto& [key, queue] : queues_) {
    if (queue.held > largest.held ||
        (queue.held == largest.held && queue.head < largest.first_held))
      largest = {key, queue.held, queue.head, queue.head};
  }
  for (const uint64_t sequence : out_) {
    if (sequence < largest.oldest && table_.Find(sequence) == largest.key)
      largest.oldest = sequence;
  }
  return largest;
}

void KeyOrder::AddOut(uint64_t sequence, KeyHash key) {
  if (!table_.Append(sequence, key)) return;
  out_.insert(sequence);
  Queue& queue = queues_[key];
  if (queue.out++ == 0 && queue.held > 0) ready_.erase(queue.head);
}

void KeyOrder::AddHeld(uint64_t sequence, KeyHash key) {
  if (!table_.Append(sequence, key)) return;
  Queue& queue = queues_[key];
  Push(queue, sequence);
  if (queue.out == 0 && queue.held == 1) ready_.insert(sequence);
}

void KeyOrder::Release(uint64_t sequence) {
  const bool was_ready = ready_.erase(sequence) > 0;
  CHECK(was_ready);
  Queue& queue = queues_[table_.Find(sequence)];
  SIMULATOR_CHECK(queue.out == 0 && queue.head == sequence);
  PopHead(queue);
  ++queue.out;
  out_.insert(sequence);
}

bool KeyOrder::End(uint64_t sequence) {
  const auto found = queues_.find(table_.Erase(sequence));
  if (found == queues_.end()) return false;
  Queue& queue = found->second;
  if (out_.erase(sequence) > 0) {
    --queue.out;
  } else if (sequence == queue.head) {
    ready_.erase(sequence);
    PopHead(queue);
  } else {
    --queue.held;
    DropEnded(queue);
  }
  if (queue.out > 0) return true;
  if (queue.held > 0) {
    ready_.insert(queue.head);
  } else {
    queues_.erase(found);
  }
  return true;
}

void KeyOrder::Push(Queue& queue, uint64_t sequence) {
  if (queue.held++ == 0) {
    queue.head = sequence;
  } else {
    base::AppendUvarint(sequence - queue.tail, queue.later);
    ++queue.listed;
  }
  queue.tail = sequence;
}

void KeyOrder::PopHead(Queue& queue) const {
  if (--queue.held == 0) {
    queue = {.out = queue.out, .later = {}};
    return;
  }
  std::string_view rest = std::string_view(queue.later).substr(queue.read);
  for (uint64_t distance = 0; base::TakeUvarint(rest, distance);) {
    queue.head += distance;
    --queue.listed;
    if (table_.Find(queue.head) != kNoKey) break;
  }
  queue.read = static_cast<uint32_t>(queue.later.size() - rest.size());
  if (queue.read > rest.size()) queue.later.erase(0, std::exchange(queue.read, 0));
}

// Limits of the stream can remove held messages for ever behind one that stays.
void KeyOrder::DropEnded(Queue& queue) const {
  constexpr uint32_t kFew = 16;
  if (queue.listed <= 2 * queue.held + kFew) return;
  const Queue before = std::exchange(queue, {.out = queue.out, .later = {}});
  uint64_t sequence = before.head;
  Push(queue, sequence);
  std::string_view rest = std::string_view(before.later).substr(before.read);
  for (uint64_t distance = 0; base::TakeUvarint(rest, distance);) {
    sequence += distance;
    if (table_.Find(sequence) != kNoKey) Push(queue, sequence);
  }
}

void KeyOrder::CheckInvariants() const {
  size_t all_out = 0;
  size_t all_held = 0;
  size_t all_ready = 0;
  for (const auto& [key, queue] : queues_) {
    SIMULATOR_CHECK(queue.held == 0 || table_.Find(queue.head) == key);
    SIMULATOR_CHECK((queue.out == 0) == ready_.contains(queue.head));
    all_out += queue.out;
    all_held += queue.held;
    if (queue.out == 0) ++all_ready;
  }
  SIMULATOR_CHECK(all_out == out_.size() && all_held == held() && all_ready == ready());
}

}  // namespace martlet::jetstream
