// The blocks of a log.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "store/block_files.h"
#include "store/record.h"

namespace martlet::store {

/// Where a message is in its block.
struct LogEntry {
  static constexpr uint32_t kHasHeaders = 1;

  uint32_t sequence;  // relative to the block's first
  uint32_t offset;    // of the record
  uint32_t bytes;     // of the record
  uint32_t subject;   // its id, shifted, and kHasHeaders; 0: removed

  /// For a record in the block that begins with `first`. Its subject has no id yet.
  static LogEntry Of(uint64_t first, uint64_t offset, size_t bytes, const StoredMessage& message);
};

/// Consecutive records, and an entry for each message among them.
struct LogBlock {
  static constexpr size_t kEntriesMax = 65536;

  uint64_t first = 0;
  std::vector<LogEntry> entries;  // by sequence
  std::string records;            // those at the end
  uint64_t begin = 0;             // where `records` begins in the file
  uint64_t written = 0;           // how much of the file has been written
  uint64_t live_bytes = 0;        // of the records
  uint32_t messages = 0;
  bool has_file = false;
  bool changed = false;  // since the last commit
  bool lasting = false;  // and one of the changes must be durable
  bool damaged = false;  // the file may have something else

  uint64_t bytes() const { return begin + records.size(); }
  std::string_view unwritten() const { return std::string_view(records).substr(written - begin); }
  /// The index of the first entry with that sequence or a later one.
  size_t EntryFrom(uint64_t sequence) const;
  /// Return the memory, which clear() would keep.
  void FreeEntries() { std::vector<LogEntry>().swap(entries); }
  void FreeRecords() { std::string().swap(records); }
};

/// Keeps the blocks in the order of their sequences, walks their messages, and reclaims the space
/// of removed ones. A block is named by its first sequence.
///
/// Ownership:  owns the blocks; a reference to one is valid until that block is dropped.
/// Thread:     one.
/// Invariants: the file of a dropped block is "doomed": it stays until RemoveDoomed().
class LogBlocks {
 public:
  /// The position of a search.
  struct Place {
    size_t block = 0;
    size_t entry = 0;
  };

  /// `files` is null for a log in memory.
  explicit LogBlocks(BlockFiles* files) : files_(files) {}
  LogBlocks(const LogBlocks&) = delete;
  LogBlocks& operator=(const LogBlocks&) = delete;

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

  /// The place of the first message from a sequence on; behind the last block if there is none.
  Place From(uint64_t sequence) const;
  /// Moves to the next message. False: there is none.
  bool Advance(Place& place) const;
  /// The place behind all messages up to a sequence. REQUIRES: there is a block.
  Place Behind(uint64_t sequence) const;
  /// Moves to the previous message. False: there is none.
  bool Retreat(Place& place) const;
  uint64_t SequenceAt(const Place& place) const;
  /// Valid until the next read or change. Empty if the disk has lost it.
  std::string_view RecordOf(const LogBlock& block, const LogEntry& entry) const;

  /// Appends an empty block.
  LogBlock& Add(uint64_t first);
  void Drop(size_t at);
  /// Drops the leading blocks without messages. The last file stays: it knows the last sequence.
  void DropEmptyFront();
  /// Drops all blocks after one. Their files go at once, because the names may be given to others.
  /// False: a file is left, and the call must be repeated.
  bool DropBehind(uint64_t first);
  size_t doomed() const { return doomed_.size(); }
  /// The name of a doomed file is in use again.
  void Spare(uint64_t first) { std::erase(doomed_, first); }
  /// Call it after a sync. False: the files may be back after a crash, and remain doomed.
  bool RemoveDoomed();

  /// Whether Compact() would save more than half of the block, and more than `slack` bytes.
  static bool IsWasteful(const LogBlock& block, uint64_t slack = kPageBytes) {
    return block.bytes() - block.live_bytes > std::max(block.live_bytes, slack);
  }
  /// Whether that is worth it at once. `first_sequence` is that of the log.
  bool IsSparse(const LogBlock& block, uint64_t first_sequence) const;
  /// Moves the records that are left together. On damage or a disk error the block stays as it is.
  void Compact(LogBlock& block);
  /// Frees records that can be read from the file. The block has no unwritten ones.
  void Release(LogBlock& block);

 private:
  // Smaller files can wait for their compaction. So much of the last block stays in memory.
  size_t PartBytes() const { return BlockBytes() / 16; }

  BlockFiles* const files_;
  std::deque<std::unique_ptr<LogBlock>> blocks_;
  std::vector<uint64_t> doomed_;
  mutable size_t recent_ = 0;  // a guess for BlockOf()
};

}  // namespace martlet::store
