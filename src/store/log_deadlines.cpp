#include "store/log_deadlines.h"

#include <algorithm>

namespace martlet::store {

int64_t LogDeadlines::Queue::TimeOf(uint64_t sequence) const {
  const auto found = by_sequence.find(sequence);
  return found == by_sequence.end() ? kNone : found->second;
}

void LogDeadlines::Queue::Set(uint64_t sequence, int64_t time_ns) {
  if (const auto found = by_sequence.find(sequence); found != by_sequence.end()) {
    by_time.erase({found->second, sequence});
    by_sequence.erase(found);
  }
  if (time_ns == kNone) return;
  by_time.insert({time_ns, sequence});
  by_sequence.emplace(sequence, time_ns);
}

int64_t LogDeadlines::BoundOf(uint64_t block, uint64_t last) const {
  int64_t bound = blocks_.TimeOf(block);
  const auto& listed = messages_.by_sequence;
  for (auto at = listed.lower_bound(block); at != listed.end() && at->first <= last; ++at)
    bound = std::min(bound, at->second);
  return bound;
}

std::vector<uint64_t> LogDeadlines::DueIn(uint64_t first, uint64_t last, int64_t now_ns) const {
  std::vector<uint64_t> due;
  const auto& listed = messages_.by_sequence;
  for (auto at = listed.lower_bound(first); at != listed.end() && at->first <= last; ++at) {
    if (at->second <= now_ns) due.push_back(at->first);
  }
  return due;
}

[[gnu::noinline]] void LogDeadlines::Add(uint64_t block, const StoredMessage& message) {
  const int64_t due = std::max(deadline_of_(message), kUnknown);
  if (due == kNone) return;
  // A mirror adds old messages, each of which would otherwise ask for another scan.
  if (due - kSoonNs <= std::max(message.time_ns, scanned_at_ns_))
    return messages_.Set(message.sequence, due);
  AddBound(block, due);
}

void LogDeadlines::AddBound(uint64_t block, int64_t time_ns) {
  time_ns = std::max(time_ns, kUnknown);
  if (time_ns < blocks_.TimeOf(block)) blocks_.Set(block, time_ns);
  if (block == scan_.block) scan_.bound_ns = std::min(scan_.bound_ns, time_ns);
}

void LogDeadlines::OnEmptied(uint64_t block) {
  blocks_.Set(block, kNone);
  if (block == scan_.block) scan_ = {};
}

LogDeadlines::Scan& LogDeadlines::ResumeScan(int64_t now_ns) {
  if (scan_.block == 0) scan_.block = scan_.next = blocks_.front().sequence;
  scanned_at_ns_ = now_ns;
  return scan_;
}

void LogDeadlines::OnScanned(const StoredMessage& message, int64_t now_ns) {
  const int64_t due = std::max(deadline_of_(message), kUnknown);
  // The view widens with age, so that a block with mixed deadlines takes few scans.
  const int64_t ahead_ns = std::max(kSoonNs, now_ns / 8 - message.time_ns / 8);
  if (due != kNone && due - ahead_ns <= now_ns) {
    messages_.Set(message.sequence, due);
    scan_.has_listed = true;
  } else {
    scan_.bound_ns = std::min(scan_.bound_ns, due);
  }
}

}  // namespace martlet::store
