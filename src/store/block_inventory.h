// Which blocks a log has, and how far each of them goes.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "store/disk.h"

namespace martlet::store {

/// A block cannot tell that its end or its whole file has gone, and a gap between two blocks may
/// as well come from removals. So one file lists for each block a sequence of which the block's
/// file durably has a record.
///
/// Thread:     one.
/// Invariants: a row is added after its block is synced, and withdrawn durably before the block
///             loses that record. So a crash can cost a row, but leaves no wrong one.
/// Errors:     where a function returns false, the disk says why, and no block may be changed.
class BlockInventory {
 public:
  using Rows = std::map<uint64_t, uint64_t>;  // by the block's first sequence

  /// Earlier releases remove blocks without withdrawing their rows. They take a file with this
  /// ending for an unfinished one and remove it at their start, so it is never outdated.
  static constexpr std::string_view kName = "inventory.new";

  BlockInventory(Disk& disk, std::string directory, uint32_t seed)
      : disk_(disk), directory_(std::move(directory)), seed_(seed) {}

  /// For a log that has the file, before any other call.
  bool Load();
  const Rows& rows() const { return rows_; }
  /// Whether the file has come down from a MarkWhole() without damage. Otherwise a block without a
  /// row may have been lost together with that.
  bool is_whole() const { return is_whole_; }
  /// For a log that is known to have all its blocks.
  void MarkWhole();

  /// Adds or raises rows. They need no sync, and a failure costs only them.
  void Add(const Rows& rows);
  /// The same for one row that a power cut must not take.
  void AddDurably(uint64_t block, uint64_t last);
  /// Before a block is rewritten. `last` is a message that it keeps; 0: none.
  bool Lower(uint64_t block, uint64_t last);
  /// Before these blocks are removed.
  bool Withdraw(std::span<const uint64_t> blocks);
  /// Before the log is cut back to this sequence.
  bool WithdrawBehind(uint64_t last);

 private:
  std::string Path() const { return directory_ + "/" + std::string(kName); }
  void Set(uint64_t block, uint64_t last);
  bool Write(bool sync);
  bool Replace(std::string text);
  bool Settle();

  Disk& disk_;
  const std::string directory_;
  const uint32_t seed_;
  Rows rows_;
  std::string unwritten_;
  uint64_t bytes_ = 0;        // of the file; 0: it must be written anew
  uint64_t synced_last_ = 0;  // of the last AddDurably()
  bool is_whole_ = false;
  bool may_exist_ = false;      // the file
  bool has_withdrawn_ = false;  // and a crash could undo that
  bool has_raised_ = false;     // without a sync, since the last Lower()
  bool has_new_name_ = false;   // a crash could bring an earlier file back
};

}  // namespace martlet::store
