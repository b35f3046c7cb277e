#include "store/log_blocks.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "base/check.h"

namespace martlet::store {
namespace {

// Passes over those that were removed since the records were gathered.
bool TakeMessage(std::string_view& records, uint64_t sequence, size_t bytes,
                 StoredMessage& message) {
  while (!records.empty()) {
    message = ReadRecord(records);
    records.remove_prefix(ReadRecordBytes(records));
    if (message.sequence == sequence) return RecordBytes(message) == bytes;
  }
  return false;
}

bool ReplaceFile(BlockFiles& files, const LogBlock& block, std::string_view records) {
  return block.LowerRow(files.inventory()) && files.Replace(block.first, records);
}

}  // namespace

LogEntry LogEntry::Of(uint64_t first, uint64_t offset, size_t bytes, const StoredMessage& message) {
  return {.sequence = static_cast<uint32_t>(message.sequence - first),
          .offset = static_cast<uint32_t>(offset),
          .bytes = static_cast<uint32_t>(bytes),
          .subject = message.headers.empty() ? 0 : kHasHeaders};
}

size_t LogBlock::EntryFrom(uint64_t sequence) const {
  if (sequence <= first) return 0;
  const uint64_t offset = sequence - first;
  // Without gaps it stands at its own place.
  if (offset < entries.size() && entries[offset].sequence == offset) return offset;
  const auto found = std::lower_bound(
      entries.begin(), entries.end(), offset,
      [](const LogEntry& entry, uint64_t wanted) { return entry.sequence < wanted; });
  return static_cast<size_t>(found - entries.begin());
}

uint64_t LogBlock::Next(uint64_t from) const {
  if (cold != nullptr) {
    if (from >= first && cold->live.Has(from - first)) return from;
    const std::optional<uint64_t> next = cold->live.Next(from - std::min(from, first));
    return next ? first + *next : 0;
  }
  for (size_t at = EntryFrom(from); at < entries.size(); ++at) {
    if (entries[at].subject != 0) return first + entries[at].sequence;
  }
  return 0;
}

uint64_t LogBlock::Previous(uint64_t up_to) const {
  if (up_to < first) return 0;
  if (cold != nullptr) {
    const std::optional<uint64_t> previous = cold->live.Previous(up_to - first);
    return previous ? first + *previous : 0;
  }
  for (size_t at = up_to == UINT64_MAX ? entries.size() : EntryFrom(up_to + 1); at-- > 0;) {
    if (entries[at].subject != 0) return first + entries[at].sequence;
  }
  return 0;
}

// A later message cannot stand in for the one in the row, because a replica's start may cut it off.
bool LogBlock::LowerRow(BlockInventory& inventory) const {
  const auto row = inventory.rows().find(first);
  return inventory.Lower(first, row == inventory.rows().end() ? 0 : Previous(row->second));
}

uint64_t LogBlock::CountFrom(uint64_t from) const {
  if (from <= first) return messages;
  if (cold != nullptr) return cold->live.CountFrom(from - first);
  if (messages == entries.size()) return messages - EntryFrom(from);
  return static_cast<uint64_t>(
      std::count_if(entries.begin() + static_cast<ptrdiff_t>(EntryFrom(from)), entries.end(),
                    [](const LogEntry& entry) { return entry.subject != 0; }));
}

size_t LogBlocks::BlockOf(uint64_t sequence) const {
  if (!blocks_.empty() && sequence >= blocks_.back()->first) return blocks_.size() - 1;
  // Readers stay in one block for thousands of messages.
  if (recent_ + 1 < blocks_.size() && blocks_[recent_]->first <= sequence &&
      sequence < blocks_[recent_ + 1]->first) {
    return recent_;
  }
  const auto behind = std::upper_bound(blocks_.begin(), blocks_.end(), sequence,
                                       [](uint64_t wanted, const std::unique_ptr<LogBlock>& block) {
                                         return wanted < block->first;
                                       });
  return recent_ =
             behind == blocks_.begin() ? 0 : static_cast<size_t>(behind - blocks_.begin()) - 1;
}

LogBlock* LogBlocks::Find(uint64_t first) const {
  if (blocks_.empty()) return nullptr;
  LogBlock* const block = blocks_[BlockOf(first)].get();
  return block->first == first ? block : nullptr;
}

uint64_t LogBlocks::Next(uint64_t from) const {
  for (size_t at = BlockOf(from); at < blocks_.size(); ++at) {
    if (const uint64_t next = blocks_[at]->Next(from); next != 0) return next;
  }
  return 0;
}

uint64_t LogBlocks::Previous(uint64_t up_to) const {
  for (size_t at = blocks_.empty() ? 0 : BlockOf(up_to) + 1; at-- > 0;) {
    if (const uint64_t previous = blocks_[at]->Previous(up_to); previous != 0) return previous;
  }
  return 0;
}

// Entries do not know the size of a frame, but it ends before the next one.
size_t LogBlocks::StoredBytesMax(const LogBlock& block, const LogEntry& entry) const {
  if (!block.packed && files_->cipher() == nullptr) return entry.bytes;
  const size_t bytes_max =
      std::max<size_t>(entry.bytes, block.packed ? kFrameBytes : 0) + kFrameOverheadMax;
  if (!block.packed) return std::min<uint64_t>(bytes_max, block.written - entry.offset);
  const auto next = std::upper_bound(
      block.entries.begin(), block.entries.end(), entry.offset,
      [](uint32_t offset, const LogEntry& other) { return offset < other.offset; });
  const uint64_t end = next == block.entries.end() ? block.written : next->offset;
  return std::min<uint64_t>(bytes_max, end - entry.offset);
}

std::string_view LogBlocks::RecordOf(const LogBlock& block, const LogEntry& entry) const {
  if (entry.offset >= block.begin) {
    const std::string_view rest =
        std::string_view(block.records).substr(entry.offset - block.begin);
    return rest.substr(0, ReadRecordBytes(rest));
  }
  if (block.mapped != nullptr) return block.mapped->view().substr(entry.offset, entry.bytes);
  std::string_view record = files_->Read(block.first, entry.offset, StoredBytesMax(block, entry));
  record = record.substr(0, CheckRecord(record, files_->seed()));
  if (record.empty()) return record;
  const bool is_own = ReadRecord(record).sequence == block.first + entry.sequence;
  const bool fits = ReadMark(record) == Mark::kFrame ? is_own || block.packed
                                                     : is_own && record.size() == entry.bytes;
  return fits ? record : std::string_view();
}

bool LogBlocks::FindInFrame(uint64_t sequence, StoredMessage& message) const {
  const StoredMessage* const found = frame_ == nullptr ? nullptr : frame_->Find(sequence);
  if (found != nullptr) message = *found;
  return found != nullptr;
}

bool LogBlocks::Decode(std::string_view record, uint64_t sequence, StoredMessage& message) const {
  if (record.empty()) return false;
  if (ReadMark(record) != Mark::kFrame) {
    const StoredMessage found = ReadRecord(record);
    if (found.sequence != sequence || found.subject.empty()) return false;
    message = found;
    return true;
  }
  if (frame_ == nullptr) frame_ = std::make_unique<Frame>();
  (void)frame_->Read(record, files_->seed(), files_->cipher());
  return FindInFrame(sequence, message);
}

bool LogBlocks::Read(const LogBlock& block, const LogEntry& entry, StoredMessage& message) const {
  const uint64_t sequence = block.first + entry.sequence;
  return FindInFrame(sequence, message) || Decode(RecordOf(block, entry), sequence, message);
}

bool LogBlocks::ReadCold(const LogBlock& block, uint64_t sequence, StoredMessage& message) const {
  const auto relative = static_cast<uint32_t>(sequence - block.first);
  return FindInFrame(sequence, message) ||
         Decode(block.cold->Read(*files_, block.first, block.written, relative), sequence, message);
}

LogBlock& LogBlocks::Add(uint64_t first) {
  blocks_.push_back(std::make_unique<LogBlock>());
  LogBlock& block = *blocks_.back();
  block.first = first;
  return block;
}

void LogBlocks::Drop(size_t at) {
  offloaded_bytes_ -= blocks_[at]->offloaded_bytes;
  if (files_ != nullptr) doomed_.push_back(blocks_[at]->first);
  blocks_.erase(blocks_.begin() + static_cast<ptrdiff_t>(at));
}

void LogBlocks::Supersede(size_t at) {
  Drop(at);
  retired_.push_back(doomed_.back());
  doomed_.pop_back();
}

void LogBlocks::DropEmptyFront() {
  const size_t kept = in_memory() ? 0 : 1;
  while (blocks_.size() > kept && blocks_.front()->messages == 0) {
    if (files_ != nullptr) doomed_.push_back(blocks_.front()->first);
    offloaded_bytes_ -= blocks_.front()->offloaded_bytes;
    blocks_.pop_front();
  }
}

bool LogBlocks::DropBehind(uint64_t first) {
  const auto is_behind = [&](uint64_t other) { return other > first; };
  while (!empty() && is_behind(back().first)) Drop(size() - 1);
  for (const uint64_t other : doomed_) {
    if (is_behind(other) && !files_->Remove(other)) return false;
  }
  std::erase_if(doomed_, is_behind);
  return true;
}

void LogBlocks::Retire(size_t count) {
  CHECK(count <= doomed_.size());
  for (const uint64_t first : std::span(doomed_).first(count)) {
    files_->SkipSync(first);
    retired_.push_back(first);
  }
  doomed_.erase(doomed_.begin(), doomed_.begin() + static_cast<ptrdiff_t>(count));
}

bool LogBlocks::RemoveFiles(bool with_doomed) {
  std::vector<uint64_t> gone = retired_;
  if (with_doomed) gone.insert(gone.end(), doomed_.begin(), doomed_.end());
  if (gone.empty()) return true;
  // A missing file keeps its row, and is reported by each start, until the log has moved past it.
  std::vector<uint64_t> withdrawn = gone;
  for (const auto& [first, last] : files_->inventory().rows()) {
    if (!with_doomed || empty() || first >= blocks_.front()->first) break;
    withdrawn.push_back(first);
  }
  if (!files_->inventory().Withdraw(withdrawn)) return false;
  for (const uint64_t first : gone) {
    if (!files_->Remove(first)) return false;
  }
  if (!files_->SyncNames()) return false;
  retired_.clear();
  if (with_doomed) doomed_.clear();
  return true;
}

bool LogBlocks::IsSparse(const LogBlock& block, uint64_t first_sequence) const {
  if (!IsWasteful(block, in_memory() ? kPageBytes : PartBytes() / 2)) return false;
  if (&block != blocks_.front().get()) return true;
  // Where only the oldest messages go, the whole block will soon.
  const size_t left = block.entries.size() - block.EntryFrom(first_sequence);
  return block.messages < left / 2;
}

// Gives the entry its offset in `records`. False: the message cannot be read.
bool LogBlocks::CopyMessage(const LogBlock& block, LogEntry& entry, FramePacker* packer,
                            std::string_view* source, std::string& records) const {
  size_t offset = records.size();
  StoredMessage message;
  if (packer == nullptr && !block.packed) {
    records += RecordOf(block, entry);
    if (records.size() == offset) return false;
  } else if (source != nullptr
                 ? !TakeMessage(*source, block.first + entry.sequence, entry.bytes, message)
                 : !Read(block, entry, message)) {
    return false;
  } else if (packer != nullptr) {
    packer->Add(message, records);
    offset = records.size();
  } else if (files_->cipher() != nullptr) {
    AppendSealed(message, files_->seed(), *files_->cipher(), records);
  } else {
    AppendRecord(message, files_->seed(), records);
  }
  entry.offset = static_cast<uint32_t>(offset);
  return true;
}

// With `end` it scrubs.
bool LogBlocks::Rewrite(LogBlock& block, const StoredMessage* end, std::string_view* source) {
  CHECK(block.cold == nullptr);
  const size_t mark_bytes = RecordBytes({}, {}, {});
  const bool is_tail = end != nullptr && &block == &back();
  std::optional<FramePacker> packer;
  std::string records;
  const bool has_stubs = block.has_stubs && source == nullptr;
  if (!has_stubs) records.reserve(block.live_bytes);
  if (is_tail) {
    AppendMark(Mark::kReached, block.first - 1, 0, files_->seed(), records);
    if (has_stubs) packer.emplace(files_->seed(), files_->cipher());
  } else if (compresses() || has_stubs) {
    if (!files_->AllowFrames()) return false;
    packer.emplace(files_->seed(), files_->cipher());
    records.resize(mark_bytes);
  }
  std::vector<LogEntry> entries;
  entries.reserve(block.messages);
  bool damaged = false;
  for (LogEntry entry : block.entries) {
    if (entry.subject == 0) continue;
    if (!CopyMessage(block, entry, packer ? &*packer : nullptr, source, records)) {
      // Damage stays where it can be looked at, unless it may be part of what has to go.
      if (end == nullptr || files_->read_refused()) return false;
      if (packer) packer->Flush(records);
      entry.offset = static_cast<uint32_t>(records.size());
      records.append(mark_bytes, '\xFF');  // so that the loss is still found and reported
      damaged = true;
    }
    entries.push_back(entry);
  }
  if (is_tail) {
    if (packer) packer->Flush(records);
    AppendMark(Mark::kReached, end->sequence, end->time_ns, files_->seed(), records);
    AppendMark(Mark::kSynced, end->sequence, end->time_ns, files_->seed(), records);
  } else if (packer) {
    packer->FinishBlock(entries.size(), records);
  }
  if (files_ != nullptr && !ReplaceFile(*files_, block, records)) return false;
  block.entries = std::move(entries);
  if (files_ == nullptr) {
    block.records.swap(records);
    block.mapped.reset();
    block.begin = 0;
    return true;
  }
  block.damaged |= damaged;
  block.packed = packer.has_value();
  block.has_stubs = has_stubs;
  OnReplaced(block, records.size());
  return true;
}

void LogBlocks::OnReplaced(LogBlock& block, uint64_t bytes) {
  block.begin = block.written = bytes;
  block.FreeRecords();
  block.summary_checksum = 0;
  block.first_mark.clear();
  block.is_indexed = block.is_summarized = block.is_in_section = false;
  ForgetFrame();
  const bool has_frames = block.packed || files_->cipher() != nullptr;
  block.saved_bytes = has_frames ? static_cast<int64_t>(block.live_bytes - bytes) : 0;
  CountStubs(block);
}

void LogBlocks::CountStubs(LogBlock& block) {
  constexpr uint64_t kUncountedBytes = 4;  // of a record, at most
  const uint64_t local = block.bytes() + kUncountedBytes * block.messages;
  const uint64_t bytes =
      block.has_stubs && block.messages > 0 ? std::max(block.live_bytes, local + 1) - local : 0;
  offloaded_bytes_ += bytes - std::exchange(block.offloaded_bytes, bytes);
}

void LogBlocks::Release(LogBlock& block) {
  const bool last = &block == blocks_.back().get();
  const size_t written = block.records.size() - block.unwritten().size();
  if (last && written <= 4 * PartBytes()) return;
  const size_t freed = last ? written - PartBytes() : written;
  block.begin += freed;
  if (last) {
    block.records.erase(0, freed);
  } else {
    block.records.substr(freed).swap(block.records);
  }
}

}  // namespace martlet::store
