// The blocks of a log.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "store/block_files.h"
#include "store/cold_block.h"
#include "store/frame.h"
#include "store/memory_file.h"
#include "store/record.h"

namespace martlet::store {

/// Where a message is in its block.
struct LogEntry {
  static constexpr uint32_t kHasHeaders = 1;

  uint32_t sequence;  // relative to the block's first
  uint32_t offset;    // of the record, or of the frame with the message
  uint32_t bytes;     // of the record, or of the one that the message would have outside a frame
  uint32_t subject;   // its id, shifted, and kHasHeaders; 0: removed

  /// For a record in the block that begins with `first`. Its subject has no id yet.
  static LogEntry Of(uint64_t first, uint64_t offset, size_t bytes, const StoredMessage& message);
};

/// Consecutive records, and an entry for each message among them.
struct LogBlock {
  static constexpr size_t kEntriesMax = 65536;

  uint64_t first = 0;
  std::vector<LogEntry> entries;    // by sequence
  std::unique_ptr<ColdBlock> cold;  // in their place; see BlockPager
  std::string records;              // those at the end
  /// In memory, since an upgrade: all records, in the place of `records`. It takes no further ones.
  std::unique_ptr<MappedBytes> mapped;
  /// Known for a block of this run. They spare its summary two reads.
  std::string first_mark;
  std::optional<int64_t> last_time_ns;
  uint64_t begin = 0;       // where `records` begins in the file
  uint64_t written = 0;     // how much of the file has been written
  uint64_t late_bytes = 0;  // after that: committed, but only the journal has them
  uint64_t live_bytes = 0;  // of the entries
  int64_t saved_bytes = 0;  // by frames, against plain records; encryption alone makes it negative
  uint64_t used_at = 0;     // by the clock of the BlockPager
  uint32_t messages = 0;
  uint32_t summary_checksum = 0;  // 0: this version of the file has no summary
  uint32_t postings = 0;          // sequences and spans that its subjects had when it was last cold
  uint64_t offloaded_bytes = 0;   // its share of that of all blocks
  bool has_stubs = false;         // see LogStubs; it is packed too
  bool has_file = false;
  bool changed = false;        // since the last commit
  bool lasting = false;        // and one of the changes must be durable
  bool damaged = false;        // the file may have something else
  bool packed = false;         // it has compressed frames
  bool has_marks = false;      // of removals, which may not be synced
  bool is_summarized = false;  // in this run, if that was worth it; so it is durable
  bool is_indexed = false;     // the BlockIndexer has seen it as it is
  bool has_row = false;        // so it was durable then
  bool is_in_section = false;  // the SectionIndexer has seen it as it is
  uint8_t quiet_rounds = 0;    // searches for outdated rows since its last removal
  uint8_t evictions = 0;       // after removals, up to BlockPager::kEvictionsMax
  bool has_removals = false;   // since it was paged in

  uint64_t bytes() const { return begin + records.size(); }
  /// Of a full block. A crash can take pages from a file and leave its version.
  bool is_durable() const {
    return !has_marks && (is_summarized || summary_checksum != 0 || has_row);
  }
  /// All records of a block in memory.
  std::string_view text() const { return mapped != nullptr ? mapped->view() : records; }
  void Map(std::unique_ptr<MappedBytes> bytes) {
    mapped = std::move(bytes);
    begin = mapped->view().size();
    FreeRecords();
  }
  /// The size that it would have without frames.
  uint64_t plain_bytes() const { return bytes() + static_cast<uint64_t>(saved_bytes); }
  std::string_view unwritten() const { return std::string_view(records).substr(written - begin); }
  uint64_t committed_bytes() const { return written + late_bytes; }
  std::string_view uncommitted() const { return unwritten().substr(late_bytes); }
  /// The index of the first entry with that sequence or a later one.
  size_t EntryFrom(uint64_t sequence) const;
  /// Of its messages; 0: there is none. These also work while it is cold.
  uint64_t Next(uint64_t from) const;
  uint64_t Previous(uint64_t up_to) const;
  uint64_t CountFrom(uint64_t from) const;
  /// Before its file is written anew without the removed messages. False: the disk says why.
  bool LowerRow(BlockInventory& inventory) const;
  /// After its end was cut off. What those frames had saved is unknown, so the rest counts as
  /// without waste.
  void ForgetWaste() {
    if (saved_bytes != 0) saved_bytes = static_cast<int64_t>(live_bytes - bytes());
  }
  /// Return the memory, which clear() would keep.
  void FreeEntries() { std::vector<LogEntry>().swap(entries); }
  void FreeRecords() { std::string().swap(records); }
};

/// Keeps the blocks in the order of their sequences, walks their messages, and reclaims the space
/// of removed ones. A block is named by its first sequence.
///
/// Ownership:  owns the blocks; a reference to one is valid until that block is dropped.
/// Thread:     one.
/// Invariants: the file of a dropped block is "doomed": it stays until RemoveDoomed(). One that
///             is "retired" as well was dropped by changes that are committed.
class LogBlocks {
 public:
  /// `files` is null for a log in memory.
  explicit LogBlocks(BlockFiles* files) : files_(files) {}
  LogBlocks(const LogBlocks&) = delete;
  LogBlocks& operator=(const LogBlocks&) = delete;

  BlockFiles* files() const { return files_; }
  bool in_memory() const { return files_ == nullptr; }
  /// The size at which a block is full.
  size_t BlockBytes() const { return in_memory() ? size_t{1} << 20 : files_->block_bytes(); }

  bool empty() const { return blocks_.empty(); }
  size_t size() const { return blocks_.size(); }
  LogBlock& operator[](size_t at) const { return *blocks_[at]; }
  LogBlock& back() const { return *blocks_.back(); }
  /// The index of the last block that does not begin after a sequence, or else 0.
  size_t BlockOf(uint64_t sequence) const;
  /// Null if it has gone.
  LogBlock* Find(uint64_t first) const;

  /// The nearest message, without a read. 0: there is none.
  uint64_t Next(uint64_t from) const;
  uint64_t Previous(uint64_t up_to) const;
  /// The views are valid until the next read or change. False if the disk has lost it.
  bool Read(const LogBlock& block, const LogEntry& entry, StoredMessage& message) const;
  /// The same for a message of a cold block. False: only its entry can tell.
  bool ReadCold(const LogBlock& block, uint64_t sequence, StoredMessage& message) const;
  /// The memory of the frame that was decoded last.
  size_t frame_bytes() const { return frame_ == nullptr ? 0 : frame_->buffer_bytes(); }
  /// Frees it. This is required before a sequence is assigned again.
  void ForgetFrame() { frame_.reset(); }

  /// Appends an empty block.
  LogBlock& Add(uint64_t first);
  void Drop(size_t at);
  /// The same for a block whose messages are in another one now. Its file is retired.
  void Supersede(size_t at);
  std::deque<std::unique_ptr<LogBlock>> TakeAll() { return std::exchange(blocks_, {}); }
  /// Drops the leading blocks without messages. The last file stays: it knows the last sequence.
  void DropEmptyFront();
  /// Drops all blocks after one. Their files go at once, because the names may be given to others.
  /// False: a file is left, and the call must be repeated.
  bool DropBehind(uint64_t first);
  size_t doomed() const { return doomed_.size(); }
  size_t retired() const { return retired_.size(); }
  /// Moves the first so many from doomed() to retired().
  void Retire(size_t count);
  /// The name of a file is in use again. Returns whether it was doomed.
  bool Spare(uint64_t first) { return std::erase(doomed_, first) > 0; }
  /// Call it after a sync. False: the files may be back after a crash, and remain doomed.
  bool RemoveDoomed() { return RemoveFiles(true); }
  bool RemoveRetired() { return RemoveFiles(false); }

  /// Whether Compact() would save more than half of the block, and more than `slack` bytes.
  static bool IsWasteful(const LogBlock& block, uint64_t slack = kPageBytes) {
    return block.plain_bytes() > block.live_bytes + std::max(block.live_bytes, slack);
  }
  /// Whether that is worth it at once. `first_sequence` is that of the log.
  bool IsSparse(const LogBlock& block, uint64_t first_sequence) const;
  /// Whether full blocks are compressed from now on.
  void set_compresses(bool compresses) { compresses_ = compresses; }
  bool compresses() const { return compresses_ && !in_memory(); }
  /// Whether Compact() would compress this full block for the first time.
  bool AwaitsPacking(const LogBlock& block) const {
    return compresses() && !block.packed && !block.damaged && block.messages > 0;
  }
  /// Moves the records that are left together, and compresses them if compresses(). On damage or a
  /// disk error the block stays as it is. REQUIRES: it is not cold.
  void Compact(LogBlock& block) { (void)Rewrite(block, nullptr); }
  /// Leaves no byte of a removed message in the block's file, and no damaged one. It also works for
  /// the last block, which needs the log's last sequence and time in `end`. False: the disk says
  /// why. REQUIRES: the block has no unwritten records.
  bool Scrub(LogBlock& block, const StoredMessage& end) { return Rewrite(block, &end); }
  /// Rewrites a block of stubs from the plain records of their messages.
  bool Refill(LogBlock& block, std::string_view records) {
    return Rewrite(block, nullptr, &records);
  }
  /// Its file is another one now, of that size.
  void OnReplaced(LogBlock& block, uint64_t bytes);
  /// By how much stubs are smaller than their messages count. 0 only if there is none.
  uint64_t offloaded_bytes() const { return offloaded_bytes_; }
  /// After a change of a block that has or had stubs.
  void CountStubs(LogBlock& block);
  /// Frees records that can be read from the file.
  void Release(LogBlock& block);

 private:
  // Smaller files can wait for their compaction. So much of the last block stays in memory.
  size_t PartBytes() const { return BlockBytes() / 16; }

  bool RemoveFiles(bool with_doomed);
  /// The record or frame of an entry. Empty if the disk has lost it.
  std::string_view RecordOf(const LogBlock& block, const LogEntry& entry) const;
  bool FindInFrame(uint64_t sequence, StoredMessage& message) const;
  bool Decode(std::string_view record, uint64_t sequence, StoredMessage& message) const;
  size_t StoredBytesMax(const LogBlock& block, const LogEntry& entry) const;
  bool CopyMessage(const LogBlock& block, LogEntry& entry, FramePacker* packer,
                   std::string_view* source, std::string& records) const;
  bool Rewrite(LogBlock& block, const StoredMessage* end, std::string_view* source = nullptr);

  BlockFiles* const files_;
  std::deque<std::unique_ptr<LogBlock>> blocks_;
  std::vector<uint64_t> doomed_;
  std::vector<uint64_t> retired_;
  mutable size_t recent_ = 0;  // a guess for BlockOf()
  mutable std::unique_ptr<Frame> frame_;
  uint64_t offloaded_bytes_ = 0;
  bool compresses_ = false;
};

}  // namespace martlet::store
