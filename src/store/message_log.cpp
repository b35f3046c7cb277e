#include "store/message_log.h"

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include <absl/container/flat_hash_map.h>

#include "store/block_summary.h"

namespace martlet::store {
namespace {

// A single message may have any size; entries have 32 bits for it.
constexpr uint32_t kHasHeaders = 1;

// Assigning an empty one would keep the memory.
template <class Container>
void Free(Container& container) {
  Container().swap(container);
}

// How many records damaged bytes can have been. `next` is the sequence that was due there.
uint64_t RecordsAtMost(std::string_view damaged, uint64_t next) {
  RecordHead head;
  if (damaged.size() < sizeof head) return damaged.empty() ? 0 : 1;
  std::memcpy(&head, damaged.data(), sizeof head);
  const bool is_one =
      head.bytes == damaged.size() || (head.bytes > damaged.size() && head.sequence == next);
  return is_one ? 1 : 1 + damaged.size() / RecordBytes({}, {}, {});
}

}  // namespace

void LoadReport::AddLost(uint64_t first, uint64_t count) {
  for (; count > 0 && lost.size() < kLostMax; --count) lost.push_back(first++);
}

void MessageLog::Restart(uint64_t first) {
  state_.last_sequence = std::max<uint64_t>(first, 1) - 1;
  if (first > 1) state_.first_sequence = first;
  committed_ = state_.last_sequence;
}

void MessageLog::StartBlock() {
  // The file of a block without messages is needed only for the last sequence, which the new one
  // has as well.
  if (files_ != nullptr && !blocks_.empty() && blocks_.back()->messages == 0) {
    doomed_.push_back(blocks_.back()->first);
    blocks_.pop_back();
  }
  if (!blocks_.empty()) blocks_.back()->entries.shrink_to_fit();
  blocks_.push_back(std::make_unique<Block>());
  Block& block = *blocks_.back();
  block.first = state_.last_sequence + 1;
  needs_block_ = false;
  if (files_ == nullptr) return;
  // A block that never gave a sequence away has the same name.
  std::erase(doomed_, block.first);
  std::erase(changed_, block.first);
  if (blocks_.size() > 1 && !blocks_[blocks_.size() - 2]->changed) {
    Release(*blocks_[blocks_.size() - 2]);
  }
  if (blocks_.size() > 1) full_.push_back(blocks_[blocks_.size() - 2]->first);
  AppendMark(Mark::kReached, state_.last_sequence, state_.last_time_ns, files_->seed(),
             block.records);
  Change(block, true);
}

MessageLog::Block& MessageLog::Tail(size_t record_bytes) {
  if (batch_left_ > 0) {
    --batch_left_;
    return *blocks_.back();
  }
  if (NeedsBlock(record_bytes)) StartBlock();
  return *blocks_.back();
}

bool MessageLog::NeedsBlock(size_t record_bytes) const {
  if (blocks_.empty() || needs_block_) return true;
  const Block& last = *blocks_.back();
  const bool full = last.bytes() + record_bytes > BlockBytes() && last.bytes() > 0;
  const uint64_t span = state_.last_sequence + 1 - last.first;
  return full || last.entries.size() >= kBlockEntries || span >= UINT32_MAX;
}

// In front of the first record since the last sync, in the same block.
void MessageLog::NoteSync(Block& block) {
  if (!std::exchange(is_synced_, false) || !keeps_order_ || files_ == nullptr) return;
  AppendMark(Mark::kSynced, state_.last_sequence, state_.last_time_ns, files_->seed(),
             block.records);
}

bool MessageLog::WouldSplit(std::string_view subject, std::string_view headers,
                            std::string_view body) const {
  return files_ != nullptr && committed_ != state_.last_sequence &&
         NeedsBlock(RecordBytes(subject, headers, body));
}

void MessageLog::Change(Block& block, bool lasting) {
  block.lasting |= lasting;
  if (!std::exchange(block.changed, true)) changed_.push_back(block.first);
}

uint64_t MessageLog::Append(std::string_view subject, std::string_view headers,
                            std::string_view body, int64_t time_ns) {
  const size_t bytes = RecordBytes(subject, headers, body);
  Block& block = Tail(bytes);
  NoteSync(block);
  const StoredMessage message = {state_.last_sequence + 1, time_ns, subject, headers, body};
  const uint64_t offset = block.bytes();
  AppendRecord(message, files_ == nullptr ? std::nullopt : std::optional(files_->seed()),
               block.records);
  Index(block, EntryOf(block.first, offset, bytes, message), subject, time_ns);
  if (files_ != nullptr) Change(block, true);
  return message.sequence;
}

// Its subject has no number yet.
MessageLog::Entry MessageLog::EntryOf(uint64_t first, uint64_t offset, size_t bytes,
                                      const StoredMessage& message) {
  return {.sequence = static_cast<uint32_t>(message.sequence - first),
          .offset = static_cast<uint32_t>(offset),
          .bytes = static_cast<uint32_t>(bytes),
          .subject = message.headers.empty() ? 0 : kHasHeaders};
}

void MessageLog::Index(Block& block, Entry entry, std::string_view subject, int64_t time_ns) {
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

void MessageLog::BeginBatch(uint64_t messages, size_t bytes) {
  if (files_ == nullptr) return;
  Block& block = Tail(bytes + messages * RecordBytes({}, {}, {}));
  NoteSync(block);
  AppendMark(Mark::kBatch, state_.last_sequence + 1, static_cast<int64_t>(messages), files_->seed(),
             block.records);
  Change(block, true);
  batch_left_ = messages;
  needs_journal_ = true;
}

uint64_t MessageLog::Skip(int64_t time_ns, uint64_t count) {
  SkipTo(state_.last_sequence + count, time_ns);
  return state_.last_sequence;
}

void MessageLog::SkipTo(uint64_t sequence, int64_t time_ns) {
  Block* const block = files_ == nullptr ? nullptr : &Tail(RecordBytes({}, {}, {}));
  if (block != nullptr) NoteSync(*block);
  state_.last_sequence = sequence;
  state_.last_time_ns = time_ns;
  if (state_.messages == 0) state_.first_sequence = sequence + 1;
  if (block != nullptr) {
    AppendMark(Mark::kReached, sequence, time_ns, files_->seed(), block->records);
    Change(*block, true);
  }
}

size_t MessageLog::BlockOf(uint64_t sequence) const {
  if (!blocks_.empty() && sequence >= blocks_.back()->first) return blocks_.size() - 1;
  const auto behind = std::upper_bound(
      blocks_.begin(), blocks_.end(), sequence,
      [](uint64_t wanted, const std::unique_ptr<Block>& block) { return wanted < block->first; });
  return behind == blocks_.begin() ? 0 : static_cast<size_t>(behind - blocks_.begin()) - 1;
}

// The first entry with that sequence or a later one.
size_t MessageLog::EntryFrom(const Block& block, uint64_t sequence) {
  if (sequence <= block.first) return 0;
  const uint64_t offset = sequence - block.first;
  // Without gaps it stands at its own place.
  if (offset < block.entries.size() && block.entries[offset].sequence == offset) return offset;
  const auto found =
      std::lower_bound(block.entries.begin(), block.entries.end(), offset,
                       [](const Entry& entry, uint64_t wanted) { return entry.sequence < wanted; });
  return static_cast<size_t>(found - block.entries.begin());
}

const MessageLog::Entry* MessageLog::Find(uint64_t sequence, const Block** of) const {
  if (sequence < state_.first_sequence || sequence > state_.last_sequence || blocks_.empty()) {
    return nullptr;
  }
  const Block& block = *blocks_[BlockOf(sequence)];
  if (sequence < block.first) return nullptr;
  const size_t at = EntryFrom(block, sequence);
  if (at == block.entries.size() || block.first + block.entries[at].sequence != sequence ||
      block.entries[at].subject == 0) {
    return nullptr;
  }
  if (of != nullptr) *of = &block;
  return &block.entries[at];
}

bool MessageLog::Read(uint64_t sequence, StoredMessage& message) const {
  const Block* block = nullptr;
  const Entry* const entry = Find(sequence, &block);
  if (entry == nullptr) return false;
  const std::string_view record = RecordOf(*block, *entry);
  if (record.empty()) return false;
  message = ReadRecord(record);
  return true;
}

// Empty if the disk has lost it.
std::string_view MessageLog::RecordOf(const Block& block, const Entry& entry) const {
  if (entry.offset >= block.begin) {
    return std::string_view(block.records).substr(entry.offset - block.begin, entry.bytes);
  }
  const std::string_view record = files_->Read(block.first, entry.offset, entry.bytes);
  const bool whole = CheckRecord(record, files_->seed()) == entry.bytes &&
                     ReadRecord(record).sequence == block.first + entry.sequence;
  return whole ? record : std::string_view();
}

bool MessageLog::HasHeaders(uint64_t sequence) const {
  const Entry* const entry = Find(sequence);
  return entry != nullptr && (entry->subject & kHasHeaders) != 0;
}

const Subject* MessageLog::SubjectOf(uint64_t sequence) const {
  const Entry* const entry = Find(sequence);
  return entry == nullptr ? nullptr : &subjects_[entry->subject >> 1U];
}

int64_t MessageLog::FirstTime() const {
  if (state_.messages == 0) return 0;
  if (timed_ != state_.first_sequence) {
    StoredMessage message;
    // One that is lost is as old as any.
    first_time_ns_ = Read(state_.first_sequence, message) ? message.time_ns : 1;
    timed_ = state_.first_sequence;
  }
  return first_time_ns_;
}

// The place of the first message from a sequence on; behind the last block if there is none.
MessageLog::Place MessageLog::From(uint64_t sequence) const {
  if (blocks_.empty()) return {};
  Place place = {.block = BlockOf(sequence)};
  const Block& block = *blocks_[place.block];
  place.entry = EntryFrom(block, sequence);
  if (place.entry < block.entries.size() && block.entries[place.entry].subject != 0) return place;
  Advance(place);
  return place;
}

// To the next message.
bool MessageLog::Advance(Place& place) const {
  while (place.block < blocks_.size()) {
    const std::vector<Entry>& entries = blocks_[place.block]->entries;
    while (++place.entry < entries.size()) {
      if (entries[place.entry].subject != 0) return true;
    }
    ++place.block;
    place.entry = SIZE_MAX;  // before the first
  }
  return false;
}

uint64_t MessageLog::SequenceAt(const Place& place) const {
  const Block& block = *blocks_[place.block];
  return block.first + block.entries[place.entry].sequence;
}

uint64_t MessageLog::Next(const SubjectFilter& filter, uint64_t from) const {
  if (state_.messages == 0 || from > state_.last_sequence) return 0;
  if (const std::string_view literal = filter.literal(); !literal.empty()) {
    const Subject* const subject = subjects_.Find(literal);
    return subject == nullptr ? 0 : NextOf(*subject, from);
  }
  Place place = From(from);
  while (place.block < blocks_.size()) {
    const Entry& entry = blocks_[place.block]->entries[place.entry];
    if (filter.all() || filter.Matches(subjects_[entry.subject >> 1U])) return SequenceAt(place);
    if (!Advance(place)) break;
  }
  return 0;
}

uint64_t MessageLog::NextOf(const Subject& subject, uint64_t from) const {
  if (from <= subject.first) return subject.first;
  if (from >= subject.last) return from == subject.last ? from : 0;
  if (subject.messages == 2) return subject.last;
  if (subject.listed != nullptr) {
    return *std::lower_bound(subject.listed->begin(), subject.listed->end(), from);
  }
  for (Place place = From(from); place.block < blocks_.size();) {
    if (blocks_[place.block]->entries[place.entry].subject >> 1U == subject.id) {
      return SequenceAt(place);
    }
    if (!Advance(place)) break;
  }
  return 0;
}

// There is one.
uint64_t MessageLog::LastOf(const Subject& subject, uint64_t up_to) const {
  if (up_to >= subject.last) return subject.last;
  if (up_to < subject.first) return 0;
  if (subject.listed != nullptr) {
    return *std::prev(std::upper_bound(subject.listed->begin(), subject.listed->end(), up_to));
  }
  for (size_t at = BlockOf(up_to) + 1; at-- > 0;) {
    const Block& block = *blocks_[at];
    for (size_t i = std::min(EntryFrom(block, up_to) + 1, block.entries.size()); i-- > 0;) {
      const Entry& entry = block.entries[i];
      const uint64_t sequence = block.first + entry.sequence;
      if (sequence <= up_to && entry.subject >> 1U == subject.id) return sequence;
    }
  }
  return 0;
}

uint64_t MessageLog::Last(std::string_view filter, uint64_t up_to) const {
  uint64_t last = 0;
  subjects_.ForEachMatching(filter, [&](const Subject& subject) {
    last = std::max(last, LastOf(subject, up_to));
    return true;
  });
  return last;
}

std::vector<uint64_t> MessageLog::LastOfEach(const std::vector<std::string>& filters,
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

uint64_t MessageLog::Count(const SubjectFilter& filter, uint64_t from) const {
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
  for (Place place = From(from); place.block < blocks_.size();) {
    // Whole blocks count at once if everything is wanted.
    const Block& block = *blocks_[place.block];
    if (filter.all() && place.entry == 0) {
      count += block.messages;
      place.entry = block.entries.size();
    } else {
      const Entry& entry = block.entries[place.entry];
      if (filter.all() || filter.Matches(subjects_[entry.subject >> 1U])) ++count;
    }
    if (!Advance(place)) break;
  }
  return count;
}

uint64_t MessageLog::FromTime(int64_t time_ns) const {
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

std::vector<uint64_t> MessageLog::RemovedSequences() const {
  std::vector<uint64_t> removed;
  if (state_.messages == 0) return removed;
  uint64_t expected = state_.first_sequence;
  const auto add_up_to = [&](uint64_t end) {
    for (; expected < end && removed.size() < kRemovedMax; ++expected) removed.push_back(expected);
    expected = end;
  };
  for (Place place = From(expected); place.block < blocks_.size();) {
    add_up_to(SequenceAt(place));
    ++expected;
    if (!Advance(place)) break;
  }
  add_up_to(state_.last_sequence + 1);
  return removed;
}

void MessageLog::Forget(Subject& subject, uint64_t sequence) {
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

bool MessageLog::Remove(uint64_t sequence, bool lasting) {
  const Block* found = nullptr;
  const Entry* const entry = Find(sequence, &found);
  if (entry == nullptr) return false;
  auto& block = const_cast<Block&>(*found);
  auto& removed = const_cast<Entry&>(*entry);
  Subject& subject = subjects_[removed.subject >> 1U];
  state_.bytes -= CountedBytes(removed);
  removed.subject = 0;
  --block.messages;
  block.live_bytes -= removed.bytes;
  --state_.messages;
  Forget(subject, sequence);
  if (block.messages == 0) Free(block.entries);
  if (files_ != nullptr) {
    if (!loading_) {
      AppendMark(Mark::kRemoved, sequence, 0, files_->seed(), block.records);
      Change(block, lasting);
      needs_journal_ = true;
    }
  } else if (block.messages == 0) {
    Free(block.records);
  } else if (IsSparse(block)) {
    Compact(block);
  }
  if (sequence == state_.first_sequence) MoveFirst();
  return true;
}

bool MessageLog::IsSparse(const Block& block) const {
  if (block.bytes() <= PartBytes() || block.live_bytes >= block.bytes() / 2) return false;
  if (&block != blocks_.front().get()) return true;
  // Where only the oldest messages go, the whole block will soon.
  const size_t left = block.entries.size() - EntryFrom(block, state_.first_sequence);
  return block.messages < left / 2;
}

// The first message has gone, and with it perhaps blocks.
void MessageLog::MoveFirst() {
  while (blocks_.size() > 1 && blocks_.front()->messages == 0) {
    if (files_ != nullptr) doomed_.push_back(blocks_.front()->first);
    blocks_.pop_front();
  }
  if (state_.messages == 0) {
    // The last file stays: it knows the last sequence.
    if (files_ == nullptr) blocks_.clear();
    state_.first_sequence = state_.last_sequence + 1;
    return;
  }
  state_.first_sequence = SequenceAt(From(state_.first_sequence + 1));
}

// Moves the records that are left together.
void MessageLog::Compact(Block& block) {
  std::string records;
  records.reserve(block.live_bytes);
  std::vector<Entry> entries;
  entries.reserve(block.messages);
  for (Entry entry : block.entries) {
    if (entry.subject == 0) continue;
    const std::string_view record = RecordOf(block, entry);
    if (record.empty()) return;  // damage stays where it can be looked at
    entry.offset = static_cast<uint32_t>(records.size());
    records += record;
    entries.push_back(entry);
  }
  if (files_ != nullptr && !files_->Replace(block.first, records)) return;
  block.entries = std::move(entries);
  if (files_ != nullptr) block.begin = block.written = records.size();
  block.records.swap(records);
  if (files_ != nullptr) Free(block.records);
}

uint64_t MessageLog::RemoveBelow(uint64_t sequence) {
  uint64_t removed = 0;
  while (state_.messages > 0 && state_.first_sequence < sequence) {
    Remove(state_.first_sequence);
    ++removed;
  }
  return removed;
}

// Files
// --------------------------------------------------------------------------------------------

LoadReport MessageLog::Load() {
  LoadReport report;
  loading_ = true;
  std::string text;
  for (const uint64_t first : files_->List()) {
    if (LoadSummarized(first, text, report)) continue;
    if (files_->Load(first, text)) {
      LoadRecords(AddLoaded(first, report), 0, text, report);
    } else {
      report.unreadable = needs_block_ = true;
      // Its name and its sequences must not be used again.
      state_.last_sequence = std::max(state_.last_sequence, first - 1);
      doubtful_ = kBlockEntries;
    }
  }
  loading_ = false;
  SkipLostEnd(report);
  // Consumers are about to see what the last turn has written, to one file or two.
  for (size_t at = blocks_.size() - std::min<size_t>(blocks_.size(), 2); at < blocks_.size();
       ++at) {
    needs_block_ |= !files_->Adopt(blocks_[at]->first);
  }
  committed_ = state_.last_sequence;
  if (!keeps_order_) torn_.reset();
  return report;
}

// Better a gap than a sequence that stands for two messages.
void MessageLog::SkipLostEnd(LoadReport& report) {
  reached_ = files_->LoadReached();
  const uint64_t last = std::max(state_.last_sequence + doubtful_, reached_);
  if (last == state_.last_sequence) return;
  report.AddLost(state_.last_sequence + 1, last - state_.last_sequence);
  state_.last_sequence = last;
  if (state_.messages == 0) state_.first_sequence = last + 1;
}

void MessageLog::SaveReached() {
  if (files_ == nullptr || torn_ || committed_ == reached_) return;
  files_->SaveReached(reached_ = committed_);
}

MessageLog::Block& MessageLog::AddLoaded(uint64_t first, LoadReport& report) {
  if (first > state_.last_sequence) {
    report.AddLost(state_.last_sequence + 1, std::min(doubtful_, first - 1 - state_.last_sequence));
  }
  doubtful_ = 0;
  if (!blocks_.empty()) blocks_.back()->entries.shrink_to_fit();
  if (!blocks_.empty() && blocks_.back()->messages == 0) {
    doomed_.push_back(blocks_.back()->first);
    blocks_.pop_back();
  }
  blocks_.push_back(std::make_unique<Block>());
  Block& block = *blocks_.back();
  block.first = first;
  block.has_file = true;
  // No sequence of this block was given before, even if the mark at its beginning is lost.
  state_.last_sequence = std::max(state_.last_sequence, first - 1);
  return block;
}

// Most of a full block can be known without reading it. What was removed since stands at its end.
bool MessageLog::LoadSummarized(uint64_t first, std::string& text, LoadReport& report) {
  constexpr size_t kFewBytes = 4096;
  std::string of_file;
  if (!files_->LoadSummary(first, text)) return false;
  const std::optional<BlockSummary> summary = BlockSummary::Read(text, files_->seed());
  if (!summary || !files_->Load(first, of_file, 0, BlockSummary::kBeginBytes) ||
      of_file != summary->begin || !files_->Load(first, of_file, summary->covered, kFewBytes)) {
    return false;
  }
  const bool has_more = of_file.find_last_not_of('\0') != of_file.npos;
  if (has_more && !files_->Load(first, of_file, summary->covered)) return false;
  Block& block = AddLoaded(first, report);
  block.entries.reserve(summary->entries.size());
  for (const BlockSummary::Entry& entry : summary->entries) {
    Index(block,
          {.sequence = entry.sequence,
           .offset = entry.offset,
           .bytes = entry.bytes,
           .subject = entry.subject & kHasHeaders},
          summary->subjects[entry.subject >> 1U], summary->last_time_ns);
  }
  torn_.reset();  // it was written after a sync
  state_.last_sequence = std::max(state_.last_sequence, summary->last_sequence);
  state_.last_time_ns = std::max(state_.last_time_ns, summary->last_time_ns);
  LoadRecords(block, summary->covered, of_file, report);
  return true;
}

// The records of a file from an offset on.
void MessageLog::LoadRecords(Block& block, uint64_t offset, std::string_view text,
                             LoadReport& report) {
  text = text.substr(0, text.find_last_not_of('\0') + 1);  // what a crash has left unwritten
  block.begin = block.written = offset + text.size();
  std::vector<Batch> batches;
  const auto count = [&](uint64_t sequence) {
    if (batches.empty()) return;
    Batch& batch = batches.back();
    if (sequence >= batch.first && sequence - batch.first < batch.messages) ++batch.found;
  };
  uint64_t whole = 0;  // up to here nothing is missing
  const auto check = [&](uint64_t at) {
    doubtful_ += RecordsAtMost(text.substr(whole, at - whole), state_.last_sequence + 1);
    if (at != whole && !torn_) {
      torn_ = {block.first, offset + whole, state_.last_sequence, state_.last_time_ns};
    }
  };
  uint64_t passed = text.size();
  const std::vector<std::string_view> records = FindRecords(text, files_->seed());
  for (const std::string_view record : records) passed -= record.size();
  for (const std::string_view record : records) {
    const auto at = static_cast<uint64_t>(record.data() - text.data());
    check(at);
    whole = at + record.size();
    const StoredMessage message = ReadRecord(record);
    switch (ReadMark(record)) {
      case Mark::kBatch:
        if (message.sequence <= state_.last_sequence) break;  // misplaced
        batches.push_back({message.sequence, static_cast<uint64_t>(message.time_ns)});
        break;
      case Mark::kNone:
        count(message.sequence);
        if (message.sequence > state_.last_sequence && message.sequence >= block.first &&
            message.sequence - block.first < UINT32_MAX) {
          const uint64_t gap = message.sequence - state_.last_sequence - 1;
          if (std::exchange(doubtful_, 0) > 0) {
            report.AddLost(state_.last_sequence + 1,
                           std::min(gap, 1 + passed / RecordBytes({}, {}, {})));
          }
          Index(block, EntryOf(block.first, offset + at, record.size(), message), message.subject,
                message.time_ns);
        }
        break;
      case Mark::kRemoved:
        Remove(message.sequence);
        break;
      case Mark::kReached:
        count(message.sequence);
        state_.last_sequence = std::max(state_.last_sequence, message.sequence);
        state_.last_time_ns = std::max(state_.last_time_ns, message.time_ns);
        break;
      case Mark::kSynced:
        torn_.reset();
        break;
    }
  }
  check(text.size());
  DropBroken(batches);
  if (state_.messages == 0 && state_.last_sequence > 0) {
    state_.first_sequence = state_.last_sequence + 1;
  }
  report.damaged_bytes += passed;
  needs_block_ = block.damaged = passed > 0;
}

// Not worth it where messages are hardly larger than what is told of them; nor for a block that was
// compacted, which a later one could be taken for.
void MessageLog::Summarize(const Block& block, uint64_t last_sequence) {
  constexpr size_t kWorth = 8;
  std::string begin;
  if (block.damaged || !files_->Load(block.first, begin, 0, RecordBytes({}, {}, {})) ||
      CheckRecord(begin, files_->seed()) == 0 || ReadMark(begin) != Mark::kReached) {
    return;
  }
  BlockSummary summary = {.begin = std::string_view(begin).substr(0, BlockSummary::kBeginBytes),
                          .covered = block.written,
                          .last_sequence = last_sequence,
                          .last_time_ns = 0,
                          .entries = {},
                          .subjects = {}};
  absl::flat_hash_map<uint32_t, uint32_t> places;  // of subjects, by their ids
  size_t bytes = 0;
  for (const Entry& entry : block.entries) {
    if (entry.subject == 0) continue;
    const uint32_t id = entry.subject >> 1U;
    const auto [place, is_new] = places.emplace(id, static_cast<uint32_t>(summary.subjects.size()));
    if (is_new) {
      summary.subjects.push_back(subjects_[id].text());
      bytes += summary.subjects.back().size();
    }
    summary.entries.push_back({.sequence = entry.sequence,
                               .offset = entry.offset,
                               .bytes = entry.bytes,
                               .subject = place->second << 1U | (entry.subject & kHasHeaders)});
    bytes += sizeof entry;
    if (bytes > block.written / kWorth) return;
  }
  StoredMessage last;
  if (!summary.entries.empty() && Read(block.first + summary.entries.back().sequence, last)) {
    summary.last_time_ns = last.time_ns;
  }
  files_->SaveSummary(block.first, summary.Write(files_->seed()));
}

// Their sequences stay used up, or others could complete them later.
void MessageLog::DropBroken(const std::vector<Batch>& batches) {
  for (const Batch& batch : batches) {
    if (batch.found == batch.messages) continue;
    const uint64_t end = batch.first + batch.messages;
    for (uint64_t sequence = batch.first; sequence < end; ++sequence) Remove(sequence);
    state_.last_sequence = std::max(state_.last_sequence, end - 1);
  }
}

bool MessageLog::Commit(bool sync) {
  constexpr size_t kUntidyMax = 16;  // files that wait for a sync
  if (files_ == nullptr) return true;
  sync |= doomed_.size() + full_.size() + sparse_.size() > kUntidyMax;
  return Conclude(WriteChanges(), sync) && (!sync || TidyUp());
}

// Null if it has gone.
MessageLog::Block* MessageLog::FindBlock(uint64_t first) const {
  if (blocks_.empty()) return nullptr;
  Block* const block = blocks_[BlockOf(first)].get();
  return block->first == first ? block : nullptr;
}

bool MessageLog::CreateFile(Block& block) {
  return block.has_file = block.has_file || files_->Create(block.first);
}

bool MessageLog::Stage() {
  // So much is cheaper to sync than to write twice, unless it must not be torn.
  const size_t direct_bytes = needs_journal_ ? SIZE_MAX : BlockBytes() / 16;
  size_t bytes = 0;
  for (const uint64_t first : changed_) {
    Block* const block = FindBlock(first);
    if (block == nullptr) continue;
    if (!CreateFile(*block)) return false;
    bytes += block->unwritten().size();
  }
  if (bytes >= direct_bytes) return true;
  return std::all_of(changed_.begin(), changed_.end(), [&](uint64_t first) {
    Block* const block = FindBlock(first);
    return block == nullptr || files_->Stage(first, block->written, block->unwritten(),
                                             std::exchange(block->lasting, false));
  });
}

bool MessageLog::Apply(bool durable) { return Conclude(durable && WriteChanges(), true); }

bool MessageLog::Conclude(bool done, bool sync) {
  if (!done || (sync && !files_->Sync())) {
    // The next try writes the same bytes again, so that the kernel has dirty pages to sync.
    for (const uint64_t first : changed_) {
      if (Block* const block = FindBlock(first)) block->lasting = true;
    }
    return false;
  }
  for (const uint64_t first : changed_) {
    if (Block* const block = FindBlock(first)) NoteWritten(*block);
  }
  changed_.clear();
  needs_journal_ = false;
  committed_ = state_.last_sequence;
  is_synced_ |= sync;
  return true;
}

bool MessageLog::CutBack() {
  if (!torn_) return true;
  const End end = *torn_;
  const SubjectFilter all;
  loading_ = true;  // without marks
  for (uint64_t at = Next(all, end.sequence + 1); at != 0; at = Next(all, end.sequence + 1)) {
    Remove(at);
  }
  loading_ = false;
  // Their names may be given to others.
  const auto is_behind = [&](uint64_t first) { return first > end.block; };
  while (!blocks_.empty() && is_behind(blocks_.back()->first)) {
    doomed_.push_back(blocks_.back()->first);
    blocks_.pop_back();
  }
  for (const uint64_t first : doomed_) {
    if (is_behind(first)) files_->Remove(first);
  }
  std::erase_if(doomed_, is_behind);
  std::erase(doomed_, end.sequence + 1);
  std::erase_if(changed_, is_behind);
  std::erase_if(sparse_, is_behind);
  needs_block_ = true;
  if (!blocks_.empty() && blocks_.back()->first == end.block) {
    std::string text;
    if (!files_->Load(end.block, text) || text.size() < end.offset) return false;
    text.resize(end.offset);
    if (!files_->Replace(end.block, text)) return false;
    Block& block = *blocks_.back();
    while (!block.entries.empty() && block.first + block.entries.back().sequence > end.sequence) {
      block.entries.pop_back();
    }
    block.records.clear();
    block.begin = block.written = end.offset;
    needs_block_ = false;
  }
  state_.last_sequence = committed_ = end.sequence;
  state_.last_time_ns = end.time_ns;
  if (state_.messages == 0) state_.first_sequence = end.sequence == 0 ? 0 : end.sequence + 1;
  is_synced_ = true;
  torn_.reset();
  if (reached_ > committed_) SaveReached();
  return true;
}

bool MessageLog::WriteChanges() {
  // The newest first: if a write fails, no removal is in a file without the message that caused it.
  if (needs_journal_) std::sort(changed_.rbegin(), changed_.rend());
  return std::all_of(changed_.begin(), changed_.end(), [&](uint64_t first) {
    Block* const block = FindBlock(first);
    return block == nullptr ||
           (CreateFile(*block) &&
            files_->Write(first, block->written, block->unwritten(), block->lasting));
  });
}

void MessageLog::NoteWritten(Block& block) {
  block.written = block.bytes();
  block.changed = block.lasting = false;
  Release(block);
  if (&block != blocks_.back().get() && (block.messages == 0 || IsSparse(block))) {
    sparse_.insert(block.first);
  }
}

// The memory of what can be read from the file.
void MessageLog::Release(Block& block) {
  const bool last = &block == blocks_.back().get();
  if (last && block.records.size() <= 4 * PartBytes()) return;
  const size_t kept = last ? PartBytes() : 0;
  block.begin += block.records.size() - std::min(kept, block.records.size());
  if (last) {
    block.records.erase(0, block.records.size() - kept);
  } else {
    Free(block.records);
  }
}

// After a sync: what is removed or moved now is not needed for anything that could still be lost.
bool MessageLog::TidyUp() {
  // One at a time: others wait.
  if (!sparse_.empty()) {
    Block* const block = FindBlock(sparse_.extract(sparse_.begin()).value());
    if (block != nullptr && block != blocks_.back().get()) {
      if (block->messages == 0) {
        doomed_.push_back(block->first);
        blocks_.erase(blocks_.begin() + static_cast<ptrdiff_t>(BlockOf(block->first)));
      } else if (IsSparse(*block)) {
        Compact(*block);
      }
    }
  }
  for (const uint64_t full : std::exchange(full_, {})) {
    const size_t at = BlockOf(full);
    if (at + 1 < blocks_.size() && blocks_[at]->first == full) {
      Summarize(*blocks_[at], blocks_[at + 1]->first - 1);
    }
  }
  if (doomed_.empty()) return true;
  for (const uint64_t first : doomed_) files_->Remove(first);
  if (!files_->SyncNames()) return false;
  doomed_.clear();
  return true;
}

}  // namespace martlet::store
