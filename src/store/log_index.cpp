#include "store/log_index.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "store/block_entries.h"

namespace martlet::store {

LogIndex::LogIndex(LogBlocks& blocks, uint64_t first) : blocks_(blocks) {
  state_.last_sequence = std::max<uint64_t>(first, 1) - 1;
  if (first > 1) state_.first_sequence = first;
}

void LogIndex::TrackDeadlines(LogDeadlines::DeadlineOf deadline_of) {
  if (deadline_of == nullptr) return deadlines_.reset();
  if (deadlines_ != nullptr) return;
  deadlines_ = std::make_unique<LogDeadlines>(deadline_of);
  for (size_t at = 0; at < blocks_.size(); ++at) {
    const LogBlock& block = blocks_[at];
    if (block.cold != nullptr ? block.cold->with_headers > 0 : block.messages > 0)
      deadlines_->AddBound(block.first, LogDeadlines::kUnknown);
  }
}

void LogIndex::Add(LogBlock& block, LogEntry entry, const StoredMessage& message) {
  entry.subject |= subjects_.AddMessage(message.subject, block.first + entry.sequence) << 1U;
  Count(block, entry, message.time_ns);
  if (!message.headers.empty() && deadlines_ != nullptr) deadlines_->Add(block.first, message);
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

void LogIndex::AddCold(LogBlock& block, BlockRow row) {
  size_t ahead = kPrefetched;
  for (const BlockRow::Part& part : row.parts) {
    if (ahead < row.parts.size()) subjects_.Prefetch(row.parts[ahead++].subject);
    const uint32_t id = subjects_.FindOrAdd(part.subject);
    if (part.is_span) {
      subjects_.SetOf(id).Fold(row.SpanOf(part, block.first));
      continue;
    }
    for (const uint32_t one : row.SequencesOf(part)) subjects_.AddMessage(id, block.first + one);
  }
  block.cold = std::make_unique<ColdBlock>(std::move(row.cold));
  block.begin = block.written = row.written;
  block.live_bytes = row.live_bytes;
  block.saved_bytes = row.saved_bytes;
  block.messages = row.messages;
  block.summary_checksum = row.summary_checksum;
  block.packed = row.packed;
  block.has_stubs = row.has_stubs;
  blocks_.CountStubs(block);
  block.postings = row.postings();
  block.is_in_section = row.parts.empty();
  block.is_indexed = block.has_row = true;
  if (state_.messages == 0) state_.first_sequence = block.Next(0);
  state_.last_sequence = block.Previous(UINT64_MAX);
  state_.messages += block.messages;
  const uint32_t with_headers = block.cold->with_headers;
  if (deadlines_ != nullptr && with_headers > 0) deadlines_->AddBound(block.first, row.deadline_ns);
  state_.bytes += block.live_bytes - block.messages * RecordBytes({}, {}, {}) +
                  with_headers * CountedBytes(0, true) +
                  (block.messages - with_headers) * CountedBytes(0, false);
}

// Returns the block that had the message, or null.
LogBlock* LogIndex::Erase(uint64_t sequence) {
  const Found found = FindToRemove(sequence);
  if (found.entry == nullptr) return nullptr;
  lone_sequence_ = 0;
  LogBlock& block = *found.block;
  LogEntry& removed = *found.entry;
  block.has_marks = block.has_removals = true;
  block.is_indexed = block.is_in_section = false;
  block.quiet_rounds = 0;
  subjects_.RemoveMessage(removed.subject >> 1U, sequence);
  state_.bytes -= CountedBytes(removed);
  if (block.cold != nullptr) {
    block.cold->live.Erase(removed.sequence);
    block.cold->with_headers -= removed.subject & LogEntry::kHasHeaders;
  }
  removed.subject = 0;
  --block.messages;
  block.live_bytes -= removed.bytes;
  --state_.messages;
  if (block.has_stubs) blocks_.CountStubs(block);
  if (block.messages == 0) block.FreeEntries();
  if (deadlines_ != nullptr) {
    deadlines_->OnRemoved(sequence);
    if (block.messages == 0) deadlines_->OnEmptied(block.first);
  }
  return &block;
}

bool LogIndex::Restore(uint64_t sequence) {
  if (blocks_.empty()) return false;
  LogBlock& block = blocks_[blocks_.BlockOf(sequence)];
  const size_t at = block.EntryFrom(sequence);
  if (at == block.entries.size()) return false;
  LogEntry& entry = block.entries[at];
  StoredMessage message;
  if (block.first + entry.sequence != sequence || entry.subject != 0 ||
      !blocks_.Read(block, entry, message))
    return false;
  if (SectionPager* const sections = pager_.sections()) {
    const Subject* const subject = subjects_.Find(message.subject);
    if (subject != nullptr && !sections->Unfold(*subject, sequence)) return false;
    sections->OnAdded(sequence);
  }
  const SequenceSpan posting = {sequence, 0, 1};
  const size_t bytes = RecordBytes(message);
  entry = LogEntry::Of(block.first, entry.offset, bytes, message);
  entry.subject |= subjects_.Insert(message.subject, {&posting, 1}) << 1U;
  ++block.messages;
  block.live_bytes += entry.bytes;
  ++state_.messages;
  blocks_.CountStubs(block);
  state_.bytes += CountedBytes(entry);
  state_.first_sequence = std::min(state_.first_sequence, sequence);
  if (!message.headers.empty() && deadlines_ != nullptr) deadlines_->Add(block.first, message);
  return true;
}

void LogIndex::Clear() {
  for (size_t at = 0; at < blocks_.size(); ++at) blocks_[at].messages = 0;
  blocks_.DropEmptyFront();
  subjects_.Clear();
  if (deadlines_ != nullptr) deadlines_->Clear();
  state_.messages = state_.bytes = 0;
  AlignFirst();
}

// The first message has gone, and with it perhaps blocks.
void LogIndex::MoveFirst() {
  blocks_.DropEmptyFront();
  if (state_.messages == 0) return AlignFirst();
  state_.first_sequence = blocks_.Next(state_.first_sequence + 1);
}

void LogIndex::SkipTo(uint64_t sequence, int64_t time_ns) {
  state_.last_sequence = sequence;
  state_.last_time_ns = time_ns;
  AlignFirst();
}

void LogIndex::RewindTo(uint64_t sequence, int64_t time_ns) {
  SkipTo(sequence, time_ns);
  if (timed_ > sequence) timed_ = 0;
  if (state_.messages == 0 && sequence == 0) state_.first_sequence = 0;
}

LogIndex::Found LogIndex::Find(uint64_t sequence) const {
  if (sequence < state_.first_sequence || sequence > state_.last_sequence || blocks_.empty())
    return {};
  LogBlock& block = blocks_[blocks_.BlockOf(sequence)];
  if (sequence < block.first) return {};
  if (block.cold != nullptr)
    return {block.cold->live.Has(sequence - block.first) ? &block : nullptr};
  const size_t at = block.EntryFrom(sequence);
  if (at == block.entries.size() || block.first + block.entries[at].sequence != sequence ||
      block.entries[at].subject == 0) {
    return {};
  }
  return {&block, &block.entries[at]};
}

LogIndex::Found LogIndex::FindEntry(uint64_t sequence) const {
  const Found found = Find(sequence);
  if (found.block == nullptr || !pager_.PageIn(*found.block)) return found;
  return found.entry != nullptr ? found : Find(sequence);
}

bool LogIndex::Read(uint64_t sequence, StoredMessage& message) const {
  auto [block, entry] = Find(sequence);
  if (block == nullptr) return false;
  if (entry == nullptr) {
    if (blocks_.ReadCold(*block, sequence, message)) return true;
    entry = FindEntry(sequence).entry;
  }
  return entry != nullptr && blocks_.Read(*block, *entry, message);
}

bool LogIndex::HasHeaders(uint64_t sequence) const {
  Found found = Find(sequence);
  if (found.block == nullptr) return false;
  if (const ColdBlock* const cold = found.block->cold.get()) {
    if (cold->with_headers == 0) return false;
    if (cold->with_headers < found.block->messages) found = FindEntry(sequence);
  }
  return found.entry == nullptr || (found.entry->subject & LogEntry::kHasHeaders) != 0;
}

const Subject* LogIndex::SubjectOf(uint64_t sequence) const {
  const LogEntry* const entry = FindEntry(sequence).entry;
  return entry == nullptr ? nullptr : &subjects_[entry->subject >> 1U];
}

// The purge of a rare subject takes a few messages from each block, and paging in costs as much
// as hundreds of them. Pending marks show that more are going.
bool LogIndex::ReadLoneEntry(const LogBlock& block, uint64_t sequence) const {
  constexpr size_t kMarksMax = 32;
  if (block.messages == 1 || &block == &blocks_[0] || pager_.FindSection(sequence) == nullptr ||
      block.unwritten().size() >= kMarksMax * RecordBytes({}, {}, {}))
    return false;
  if (lone_sequence_ != sequence) {
    const std::optional<LogEntry> entry = ReadEntry(*blocks_.files(), block, sequence, subjects_);
    if (!entry) return false;
    lone_entry_ = *entry;
    lone_sequence_ = sequence;
    pager_.sections()->CountRead();
  }
  const Subject& subject = subjects_[lone_entry_.subject >> 1U];
  if (!pager_.Unfold(subject, sequence)) return false;
  const SequenceSpan* const span = subject.SpanFrom(sequence);
  return (span == nullptr || span->first > sequence) && subject.LastUpTo(sequence) == sequence;
}

LogIndex::Found LogIndex::FindToRemove(uint64_t sequence) const {
  if (pager_.sections() == nullptr) return FindEntry(sequence);
  Found found = Find(sequence);
  if (found.block == nullptr) return {};
  if (found.entry == nullptr && ReadLoneEntry(*found.block, sequence))
    return {found.block, &lone_entry_};
  found = FindEntry(sequence);
  return found.entry != nullptr && pager_.Unfold(subjects_[found.entry->subject >> 1U], sequence)
             ? found
             : Found();
}

const Subject* LogIndex::PrepareRemoval(uint64_t sequence) const {
  const LogEntry* const entry = FindToRemove(sequence).entry;
  if (entry == nullptr) return nullptr;
  const Subject& subject = subjects_[entry->subject >> 1U];
  if (pager_.sections() != nullptr) pager_.sections()->Pin(subject);
  return &subject;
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
  for (size_t at = 0; at < blocks_.size() && removed.size() < kRemovedMax; ++at) {
    const LogBlock& block = blocks_[at];
    const uint64_t last = block.Previous(UINT64_MAX);
    for (uint64_t left = block.messages; left > 0; --left, ++expected) {
      add_up_to(block.Next(expected));
      if (last - expected >= left) continue;
      expected = last + 1;  // the rest has no gap
      break;
    }
  }
  add_up_to(state_.last_sequence + 1);
  return removed;
}

}  // namespace martlet::store
