// Keeps the entries of only a few blocks in memory.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "base/memory_guard.h"
#include "store/block_row.h"
#include "store/log_blocks.h"
#include "store/section_pager.h"
#include "store/subjects.h"

namespace martlet::store {

/// A block that is paged out has a ColdBlock in the place of its entries, and its frequent subjects
/// have spans in the place of their sequences. Paging in undoes both, so that most removals and
/// compactions know nothing of cold blocks.
///
/// Ownership: borrows the blocks and the subjects, and adds or removes none of either.
/// Thread:    one.
/// Bound:     of the blocks that were paged in, the first of the log stays, and at most 64 others:
///            one for each reader and four more, or as many entries as eight full blocks have.
class BlockPager {
 public:
  BlockPager(LogBlocks& blocks, Subjects& subjects) : blocks_(blocks), subjects_(subjects) {}

  bool is_enabled() const { return is_enabled_; }
  /// Otherwise no further block is paged out.
  void set_enabled(bool is_enabled) { is_enabled_ = is_enabled; }

  /// For a log with removals all over it. While there is enough memory, a block that they page in
  /// again and again then stays beside the cache, until the BlockIndexer finds it quiet.
  void KeepBusyBlocks(const base::MemoryGuard* memory) { memory_ = memory; }
  /// How many searches for outdated rows a block must pass without a removal.
  unsigned QuietRounds(const LogBlock& block) const {
    return IsBusy(block) ? 1U << block.evictions : 1;
  }

  /// So many may each work in a block of their own.
  void set_readers(size_t readers) { readers_ = std::min(readers, kBlocksMax); }

  /// It may suspend, and page out blocks that were not used lately. False: a read error.
  bool PageIn(LogBlock& block) {
    block.used_at = ++uses_;
    return block.cold == nullptr || Load(block);
  }
  /// REQUIRES: the row is that of the block, whose file has all its messages.
  void PageOut(LogBlock& block, BlockRow row);
  /// Whether the block is cold, or a PageIn() of others may make it so.
  bool IsPaged(const LogBlock& block) const;

  /// Null until the log has a section.
  SectionPager* sections() const { return sections_.get(); }
  SectionPager& UseSections();
  /// See SectionPager.
  Section* FindSection(uint64_t sequence) const {
    return sections_ == nullptr ? nullptr : sections_->Find(sequence);
  }
  uint64_t section_reads() const { return sections_ == nullptr ? 0 : sections_->reads(); }
  bool Unfold(const Subject& subject, uint64_t sequence) {
    return sections_ == nullptr || sections_->Unfold(subject, sequence);
  }

  bool has_cached() const { return !cached_.empty(); }
  /// About what DropCache(true) would free.
  size_t CachedBytes() const;
  /// Blocks with recent removals stay, since more will follow.
  void DropCache(bool spares_readers);
  /// Pages out a few of the blocks that were not used since the last call.
  void DropUnused();

  uint64_t loads() const { return loads_; }
  /// How many of them have found messages lost, and had to guess their subjects.
  uint64_t repairs() const { return repairs_; }
  /// The first sequence of such a block, once. 0: there is none.
  uint64_t TakeRepaired() { return std::exchange(repaired_, 0); }

 private:
  static constexpr size_t kBlocksMax = 64;
  static constexpr uint8_t kEvictionsMax = 6;

  bool IsBusy(const LogBlock& block) const;
  bool Load(LogBlock& block);
  /// Null if the block has gone or must keep its entries.
  LogBlock* FindCached(uint64_t first) const;
  void PageOut(LogBlock& block);
  void SortByUse();
  /// Of the first ones, which the readers can do without.
  size_t SpareBlocks() const { return cached_.size() - std::min(cached_.size(), readers_ + 1); }
  void DropFirst(size_t count, uint64_t used_up_to);
  void Trim();

  LogBlocks& blocks_;
  Subjects& subjects_;
  const base::MemoryGuard* memory_ = nullptr;
  std::unique_ptr<SectionPager> sections_;
  std::vector<uint64_t> cached_;
  uint64_t uses_ = 0;
  uint64_t checked_at_ = 0;  // by DropUnused()
  size_t readers_ = 0;
  uint64_t repaired_ = 0;
  uint64_t loads_ = 0;
  uint64_t repairs_ = 0;
  bool is_enabled_ = true;
};

}  // namespace martlet::store
