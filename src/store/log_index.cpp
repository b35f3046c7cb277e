#include "store/log_index.h"

#include <algorithm>
#include <iterator>
#include <memory>

namespace martlet::store {

LogIndex::LogIndex(LogBlocks& blocks, uint64_t first) : blocks_(blocks) {
  state_.last_sequence = std::max<uint64_t>(first, 1) - 1;
  if (first > 1) state_.first_sequence = first;
}

void LogIndex::Add(LogBlock& block, LogEntry entry, std::string_view subject, int64_t time_ns) {
  const uint64_t sequence = state_.last_sequence = block.first + entry.sequence;
  Subject& known = subjects_.Take(subject);
  entry.subject |= known.id << 1U;
  block.entries.push_back(entry);
  ++block.messages;
  block.live_bytes += entry.bytes;

  if (++known.messages == 1) {
    known.first = sequence;
  } else if (known.messages == 2) {
    known.listed = std::make_unique<std::vector<uint64_t>>(1, known.first);
  }
  if (known.listed != nullptr) {
    known.listed->push_back(sequence);
    if (known.listed->size() > Subject::kListedMax) known.listed.reset();
  }
  known.last = sequence;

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
  Subject& subject = subjects_[removed.subject >> 1U];
  state_.bytes -= CountedBytes(removed);
  removed.subject = 0;
  --block.messages;
  block.live_bytes -= removed.bytes;
  --state_.messages;
  Forget(subject, sequence);
  if (block.messages == 0) block.FreeEntries();
  return &block;
}

void LogIndex::Forget(Subject& subject, uint64_t sequence) {
  if (--subject.messages == 0) return subjects_.Erase(subject);
  if (subject.listed != nullptr) {
    std::vector<uint64_t>& listed = *subject.listed;
    listed.erase(std::lower_bound(listed.begin(), listed.end(), sequence));
    subject.first = listed.front();
    subject.last = listed.back();
    if (listed.size() == 1) subject.listed.reset();
    return;
  }
  if (sequence == subject.first) {
    subject.first = subject.messages == 1 ? subject.last : NextOf(subject, sequence + 1);
  } else if (sequence == subject.last) {
    subject.last = subject.messages == 1 ? subject.first : LastOf(subject, sequence - 1);
  }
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
  if (entry == nullptr) return false;
  const std::string_view record = blocks_.RecordOf(*block, *entry);
  if (record.empty()) return false;
  message = ReadRecord(record);
  return true;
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

uint64_t LogIndex::Next(const SubjectFilter& filter, uint64_t from) const {
  if (state_.messages == 0 || from > state_.last_sequence) return 0;
  if (const std::string_view literal = filter.literal(); !literal.empty()) {
    const Subject* const subject = subjects_.Find(literal);
    return subject == nullptr ? 0 : NextOf(*subject, from);
  }
  Place place = blocks_.From(from);
  while (place.block < blocks_.size()) {
    const LogEntry& entry = blocks_[place.block].entries[place.entry];
    if (filter.all() || filter.Matches(subjects_[entry.subject >> 1U]))
      return blocks_.SequenceAt(place);
    if (!blocks_.Advance(place)) break;
  }
  return 0;
}

uint64_t LogIndex::NextOf(const Subject& subject, uint64_t from) const {
  if (from <= subject.first) return subject.first;
  if (from >= subject.last) return from == subject.last ? from : 0;
  if (subject.listed != nullptr) {
    return *std::lower_bound(subject.listed->begin(), subject.listed->end(), from);
  }
  for (Place place = blocks_.From(from); place.block < blocks_.size();) {
    if (blocks_[place.block].entries[place.entry].subject >> 1U == subject.id) {
      return blocks_.SequenceAt(place);
    }
    if (!blocks_.Advance(place)) break;
  }
  return 0;
}

// There is one.
uint64_t LogIndex::LastOf(const Subject& subject, uint64_t up_to) const {
  if (up_to >= subject.last) return subject.last;
  if (up_to < subject.first) return 0;
  if (subject.listed != nullptr) {
    return *std::prev(std::upper_bound(subject.listed->begin(), subject.listed->end(), up_to));
  }
  for (size_t at = blocks_.BlockOf(up_to) + 1; at-- > 0;) {
    const LogBlock& block = blocks_[at];
    for (size_t i = std::min(block.EntryFrom(up_to) + 1, block.entries.size()); i-- > 0;) {
      const LogEntry& entry = block.entries[i];
      const uint64_t sequence = block.first + entry.sequence;
      if (sequence <= up_to && entry.subject >> 1U == subject.id) return sequence;
    }
  }
  return 0;
}

uint64_t LogIndex::Last(std::string_view filter, uint64_t up_to) const {
  uint64_t last = 0;
  subjects_.ForEachMatching(filter, [&](const Subject& subject) {
    last = std::max(last, LastOf(subject, up_to));
    return true;
  });
  return last;
}

std::vector<uint64_t> LogIndex::LastOfEach(const std::vector<std::string>& filters,
                                           uint64_t up_to) const {
  std::vector<uint64_t> found;
  for (const std::string& filter : filters) {
    subjects_.ForEachMatching(filter, [&](const Subject& subject) {
      if (const uint64_t last = LastOf(subject, up_to); last != 0) found.push_back(last);
      return true;
    });
  }
  std::sort(found.begin(), found.end());
  found.erase(std::unique(found.begin(), found.end()), found.end());
  return found;
}

uint64_t LogIndex::Count(const SubjectFilter& filter, uint64_t from) const {
  if (state_.messages == 0 || from > state_.last_sequence) return 0;
  from = std::max(from, state_.first_sequence);
  if (from == state_.first_sequence) {
    if (filter.all()) return state_.messages;
    // Filters may overlap without one covering the other.
    const bool single = filter.filters().size() == 1;
    uint64_t count = 0;
    subjects_.ForEachMatching(single ? filter.filters().front() : "", [&](const Subject& subject) {
      if (single || filter.Matches(subject)) count += subject.messages;
      return true;
    });
    return count;
  }
  uint64_t count = 0;
  for (Place place = blocks_.From(from); place.block < blocks_.size();) {
    // Whole blocks count at once if everything is wanted.
    const LogBlock& block = blocks_[place.block];
    if (filter.all() && place.entry == 0) {
      count += block.messages;
      place.entry = block.entries.size();
    } else {
      const LogEntry& entry = block.entries[place.entry];
      if (filter.all() || filter.Matches(subjects_[entry.subject >> 1U])) ++count;
    }
    if (!blocks_.Advance(place)) break;
  }
  return count;
}

uint64_t LogIndex::FromTime(int64_t time_ns) const {
  uint64_t low = state_.first_sequence;
  uint64_t high = state_.last_sequence + 1;
  StoredMessage message;
  const SubjectFilter all;
  while (low < high) {
    const uint64_t middle = low + (high - low) / 2;
    const uint64_t at = Next(all, middle);
    if (at == 0 || at >= high) {
      high = middle;
      continue;
    }
    if (!Read(at, message)) break;
    if (message.time_ns >= time_ns) {
      high = middle;
    } else {
      low = at + 1;
    }
  }
  const uint64_t found = Next(all, low);
  return found == 0 ? state_.last_sequence + 1 : found;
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
