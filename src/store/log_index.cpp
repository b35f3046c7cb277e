#include "store/log_index.h"

#include <algorithm>

namespace martlet::store {

LogIndex::LogIndex(LogBlocks& blocks, uint64_t first) : blocks_(blocks) {
  state_.last_sequence = std::max<uint64_t>(first, 1) - 1;
  if (first > 1) state_.first_sequence = first;
}

void LogIndex::Add(LogBlock& block, LogEntry entry, std::string_view subject, int64_t time_ns) {
  entry.subject |= subjects_.AddMessage(subject, block.first + entry.sequence) << 1U;
  Count(block, entry, time_ns);
}

void LogIndex::AddToSubject(LogBlock& block, LogEntry entry, int64_t time_ns) {
  subjects_.AddMessage(entry.subject >> 1U, block.first + entry.sequence);
  Count(block, entry, time_ns);
}

void LogIndex::Count(LogBlock& block, LogEntry entry, int64_t time_ns) {
  const uint64_t sequence = state_.last_sequence = block.first + entry.sequence;
  block.entries.push_back(entry);
  ++block.messages;
  block.live_bytes += entry.bytes;
  if (state_.messages++ == 0) state_.first_sequence = sequence;
  state_.bytes += CountedBytes(entry);
  state_.last_time_ns = time_ns;
}

// Returns the block that had the message, or null.
LogBlock* LogIndex::Erase(uint64_t sequence) {
  const LogBlock* found = nullptr;
  const LogEntry* const entry = Find(sequence, &found);
  if (entry == nullptr) return nullptr;
  auto& block = const_cast<LogBlock&>(*found);
  auto& removed = const_cast<LogEntry&>(*entry);
  subjects_.RemoveMessage(removed.subject >> 1U, sequence);
  state_.bytes -= CountedBytes(removed);
  removed.subject = 0;
  --block.messages;
  block.live_bytes -= removed.bytes;
  --state_.messages;
  if (block.messages == 0) block.FreeEntries();
  return &block;
}

void LogIndex::Clear() {
  for (size_t at = 0; at < blocks_.size(); ++at) blocks_[at].messages = 0;
  blocks_.DropEmptyFront();
  subjects_.Clear();
  state_.messages = state_.bytes = 0;
  AlignFirst();
}

// The first message has gone, and with it perhaps blocks.
void LogIndex::MoveFirst() {
  blocks_.DropEmptyFront();
  if (state_.messages == 0) return AlignFirst();
  state_.first_sequence = blocks_.SequenceAt(blocks_.From(state_.first_sequence + 1));
}

void LogIndex::SkipTo(uint64_t sequence, int64_t time_ns) {
  state_.last_sequence = sequence;
  state_.last_time_ns = time_ns;
  AlignFirst();
}

void LogIndex::RewindTo(uint64_t sequence, int64_t time_ns) {
  SkipTo(sequence, time_ns);
  if (state_.messages == 0 && sequence == 0) state_.first_sequence = 0;
}

const LogEntry* LogIndex::Find(uint64_t sequence, const LogBlock** of) const {
  if (sequence < state_.first_sequence || sequence > state_.last_sequence || blocks_.empty()) {
    return nullptr;
  }
  const LogBlock& block = blocks_[blocks_.BlockOf(sequence)];
  if (sequence < block.first) return nullptr;
  const size_t at = block.EntryFrom(sequence);
  if (at == block.entries.size() || block.first + block.entries[at].sequence != sequence ||
      block.entries[at].subject == 0) {
    return nullptr;
  }
  if (of != nullptr) *of = &block;
  return &block.entries[at];
}

bool LogIndex::Read(uint64_t sequence, StoredMessage& message) const {
  const LogBlock* block = nullptr;
  const LogEntry* const entry = Find(sequence, &block);
  return entry != nullptr && blocks_.Read(*block, *entry, message);
}

bool LogIndex::HasHeaders(uint64_t sequence) const {
  const LogEntry* const entry = Find(sequence);
  return entry != nullptr && (entry->subject & LogEntry::kHasHeaders) != 0;
}

const Subject* LogIndex::SubjectOf(uint64_t sequence) const {
  const LogEntry* const entry = Find(sequence);
  return entry == nullptr ? nullptr : &subjects_[entry->subject >> 1U];
}

int64_t LogIndex::FirstTime() const {
  if (state_.messages == 0) return 0;
  if (timed_ != state_.first_sequence) {
    StoredMessage message;
    // One that is lost is as old as any. The next call tries again.
    if (!Read(state_.first_sequence, message)) return 1;
    first_time_ns_ = message.time_ns;
    timed_ = state_.first_sequence;
  }
  return first_time_ns_;
}

std::vector<uint64_t> LogIndex::RemovedSequences() const {
  std::vector<uint64_t> removed;
  if (state_.messages == 0) return removed;
  uint64_t expected = state_.first_sequence;
  const auto add_up_to = [&](uint64_t end) {
    for (; expected < end && removed.size() < kRemovedMax; ++expected) removed.push_back(expected);
    expected = end;
  };
  for (Place place = blocks_.From(expected); place.block < blocks_.size();) {
    add_up_to(blocks_.SequenceAt(place));
    ++expected;
    if (!blocks_.Advance(place)) break;
  }
  add_up_to(state_.last_sequence + 1);
  return removed;
}

}  // namespace martlet::store
