#include "store/log_blocks.h"

#include <algorithm>
#include <utility>

namespace martlet::store {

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

LogBlocks::Place LogBlocks::From(uint64_t sequence) const {
  if (blocks_.empty()) return {};
  Place place = {.block = BlockOf(sequence)};
  const LogBlock& block = *blocks_[place.block];
  place.entry = block.EntryFrom(sequence);
  if (place.entry < block.entries.size() && block.entries[place.entry].subject != 0) return place;
  Advance(place);
  return place;
}

bool LogBlocks::Advance(Place& place) const {
  while (place.block < blocks_.size()) {
    const std::vector<LogEntry>& entries = blocks_[place.block]->entries;
    while (++place.entry < entries.size()) {
      if (entries[place.entry].subject != 0) return true;
    }
    ++place.block;
    place.entry = SIZE_MAX;  // before the first
  }
  return false;
}

LogBlocks::Place LogBlocks::Behind(uint64_t sequence) const {
  const size_t at = BlockOf(sequence);
  const LogBlock& block = *blocks_[at];
  return {at, sequence == UINT64_MAX ? block.entries.size() : block.EntryFrom(sequence + 1)};
}

bool LogBlocks::Retreat(Place& place) const {
  for (;;) {
    const std::vector<LogEntry>& entries = blocks_[place.block]->entries;
    while (place.entry > 0) {
      if (entries[--place.entry].subject != 0) return true;
    }
    if (place.block == 0) return false;
    place.entry = blocks_[--place.block]->entries.size();
  }
}

uint64_t LogBlocks::SequenceAt(const Place& place) const {
  const LogBlock& block = *blocks_[place.block];
  return block.first + block.entries[place.entry].sequence;
}

std::string_view LogBlocks::RecordOf(const LogBlock& block, const LogEntry& entry) const {
  if (entry.offset >= block.begin) {
    return std::string_view(block.records).substr(entry.offset - block.begin, entry.bytes);
  }
  const std::string_view record = files_->Read(block.first, entry.offset, entry.bytes);
  const bool whole = CheckRecord(record, files_->seed()) == entry.bytes &&
                     ReadRecord(record).sequence == block.first + entry.sequence;
  return whole ? record : std::string_view();
}

LogBlock& LogBlocks::Add(uint64_t first) {
  blocks_.push_back(std::make_unique<LogBlock>());
  LogBlock& block = *blocks_.back();
  block.first = first;
  return block;
}

void LogBlocks::Drop(size_t at) {
  if (files_ != nullptr) doomed_.push_back(blocks_[at]->first);
  blocks_.erase(blocks_.begin() + static_cast<ptrdiff_t>(at));
}

void LogBlocks::DropEmptyFront() {
  const size_t kept = in_memory() ? 0 : 1;
  while (blocks_.size() > kept && blocks_.front()->messages == 0) {
    if (files_ != nullptr) doomed_.push_back(blocks_.front()->first);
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

bool LogBlocks::RemoveDoomed() {
  if (doomed_.empty()) return true;
  for (const uint64_t first : doomed_) {
    if (!files_->Remove(first)) return false;
  }
  if (!files_->SyncNames()) return false;
  doomed_.clear();
  return true;
}

bool LogBlocks::IsSparse(const LogBlock& block, uint64_t first_sequence) const {
  if (!IsWasteful(block, in_memory() ? kPageBytes : PartBytes() / 2)) return false;
  if (&block != blocks_.front().get()) return true;
  // Where only the oldest messages go, the whole block will soon.
  const size_t left = block.entries.size() - block.EntryFrom(first_sequence);
  return block.messages < left / 2;
}

void LogBlocks::Compact(LogBlock& block) {
  std::string records;
  records.reserve(block.live_bytes);
  std::vector<LogEntry> entries;
  entries.reserve(block.messages);
  for (LogEntry entry : block.entries) {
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
  if (files_ != nullptr) block.FreeRecords();
}

void LogBlocks::Release(LogBlock& block) {
  const bool last = &block == blocks_.back().get();
  if (last && block.records.size() <= 4 * PartBytes()) return;
  const size_t kept = last ? PartBytes() : 0;
  block.begin += block.records.size() - std::min(kept, block.records.size());
  if (last) {
    block.records.erase(0, block.records.size() - kept);
  } else {
    block.FreeRecords();
  }
}

}  // namespace martlet::store
