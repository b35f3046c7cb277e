#include "store/block_inventory.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "store/record.h"

namespace martlet::store {
namespace {

constexpr uint64_t kWholeMark = 0;  // in the place of a block

// A row is a mark with the block in the place of the time. Sequence 0 withdraws it.
void AppendInventoryRow(uint64_t block, uint64_t last, uint32_t seed, std::string& out) {
  AppendMark(Mark::kReached, last, static_cast<int64_t>(block), seed, out);
}

}  // namespace

bool BlockInventory::Load() {
  std::string text;
  if (!disk_.ReadIfPresent(Path(), UINT32_MAX, text)) return false;
  // A process that was killed may have left either unsynced.
  may_exist_ = has_withdrawn_ = has_new_name_ = true;
  bytes_ = text.size();
  rows_.clear();
  const size_t row_bytes = RecordBytes({}, {}, {});
  for (size_t at = 0; at < text.size(); at += row_bytes) {
    const std::string_view bytes = std::string_view(text).substr(at, row_bytes);
    if (CheckRecord(bytes, seed_) == 0) {
      // A power cut tears only rows on which nothing has relied yet.
      is_whole_ &= bytes.size() < row_bytes || bytes.front() == '\0' || bytes.back() == '\0';
      if (!is_whole_) rows_.clear();  // it may have withdrawn any of them
      bytes_ = 0;
      continue;
    }
    const StoredMessage row = ReadRecord(bytes);
    const auto block = static_cast<uint64_t>(row.time_ns);
    is_whole_ |= block == kWholeMark && bytes_ != 0;
    if (row.sequence == 0 || row.time_ns <= 0) {
      rows_.erase(block);
    } else {
      rows_[block] = row.sequence;
    }
  }
  return true;
}

void BlockInventory::Set(uint64_t block, uint64_t last) {
  AppendInventoryRow(block, last, seed_, unwritten_);
  if (last == 0) {
    rows_.erase(block);
  } else {
    rows_[block] = last;
  }
}

void BlockInventory::Add(const Rows& rows) {
  for (const auto& [block, last] : rows) {
    const auto known = rows_.find(block);
    if (last > (known == rows_.end() ? 0 : known->second)) Set(block, last);
  }
  if (unwritten_.empty()) return;
  has_raised_ = true;
  (void)Write(/*sync=*/false);
}

void BlockInventory::AddDurably(uint64_t block, uint64_t last) {
  if (last == synced_last_) return;
  Add({{block, last}});
  has_new_name_ |= synced_last_ == 0;
  if (!Write(/*sync=*/true) || (has_new_name_ && !disk_.SyncDirectory(directory_))) return;
  has_new_name_ = false;
  synced_last_ = last;
}

void BlockInventory::MarkWhole() {
  if (std::exchange(is_whole_, true)) return;
  AppendInventoryRow(kWholeMark, 0, seed_, unwritten_);
  if (Write(/*sync=*/true)) (void)disk_.SyncDirectory(directory_);  // or the next write has it
}

bool BlockInventory::Lower(uint64_t block, uint64_t last) {
  if (const auto known = rows_.find(block); known != rows_.end() && known->second > last) {
    Set(block, last);
    has_withdrawn_ = true;
  }
  // A crash could bring back a lower row, whose message the block is about to lose.
  has_withdrawn_ |= std::exchange(has_raised_, false);
  return Settle();
}

bool BlockInventory::Withdraw(std::span<const uint64_t> blocks) {
  for (const uint64_t block : blocks) {
    if (!rows_.contains(block)) continue;
    Set(block, 0);
    has_withdrawn_ = true;
  }
  return Settle();
}

bool BlockInventory::WithdrawBehind(uint64_t last) {
  std::vector<uint64_t> behind;
  for (const auto& [block, sequence] : rows_) {
    if (sequence > last) behind.push_back(block);
  }
  return behind.empty() || Withdraw(behind);
}

bool BlockInventory::Write(bool sync) {
  constexpr uint64_t kSlackRows = 32;
  std::string text = std::exchange(unwritten_, {});
  uint64_t offset = std::exchange(bytes_, 0);
  if (offset == 0 || offset / RecordBytes({}, {}, {}) > 2 * rows_.size() + kSlackRows) {
    offset = 0;
    text.clear();
    for (const auto& [block, last] : rows_) AppendInventoryRow(block, last, seed_, text);
    if (is_whole_) return Replace(std::move(text));
    // In place, a crash could mix old rows with new ones.
    has_new_name_ |= may_exist_;
    if (may_exist_ && !disk_.Remove(Path())) return false;
  }
  may_exist_ = true;
  const std::unique_ptr<File> file =
      disk_.Open(Path(), offset == 0 ? Disk::Mode::kNew : Disk::Mode::kExisting);
  if (file == nullptr || (!text.empty() && !file->Write(offset, text))) return false;
  if (!sync) file->SkipSync();
  if (sync && !file->Sync()) return false;
  bytes_ = offset + text.size();
  return true;
}

// In one step, because a crash that took the file would make removals look like losses.
bool BlockInventory::Replace(std::string text) {
  const std::string draft = Path() + ".new";
  AppendInventoryRow(kWholeMark, 0, seed_, text);
  may_exist_ = has_new_name_ = true;
  const std::unique_ptr<File> file = disk_.Open(draft, Disk::Mode::kNew);
  if (file == nullptr || !file->Write(0, text) || !file->Sync() || !disk_.Rename(draft, Path()))
    return false;
  bytes_ = text.size();
  return true;
}

// A full disk must not prevent the removal of blocks. The next Add() brings all rows back.
bool BlockInventory::Settle() {
  if (!has_withdrawn_) return true;
  if (!Write(/*sync=*/true)) {
    has_new_name_ = true;
    if (!disk_.Remove(Path())) return false;
  }
  if (has_new_name_ && !disk_.SyncDirectory(directory_)) return false;
  has_withdrawn_ = has_new_name_ = false;
  return true;
}

}  // namespace martlet::store
