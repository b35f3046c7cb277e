// Decides which blocks form a section, and writes its file a slice at a time.
#pragma once

#include <cstdint>
#include <memory>
#include <set>

#include "store/block_files.h"
#include "store/log_blocks.h"
#include "store/log_index.h"
#include "store/manifest.h"

namespace martlet::store {

/// Old blocks with many postings get a section, so that a start does not read them. It absorbs its
/// predecessors of about its size, until it is full: large enough that folding its subjects pays.
///
/// Thread: one.
/// Errors: after one, nothing is begun for a while, and the postings stay in memory.
class SectionIndexer {
 public:
  SectionIndexer(BlockFiles& files, LogBlocks& blocks, const LogIndex& index, Manifest& manifest);
  ~SectionIndexer();
  SectionIndexer(const SectionIndexer&) = delete;
  SectionIndexer& operator=(const SectionIndexer&) = delete;

  /// In order. The block has been indexed, and is not the last one.
  void OnOld(const LogBlock& block);
  /// The postings of old blocks that no section has.
  uint64_t backlog() const { return backlog_; }
  /// Those that make a section full.
  uint64_t FullPostings() const;

  /// For about ten milliseconds. False: there was nothing to do. REQUIRES: no erasure is pending.
  bool Work();
  /// In each round of housekeeping.
  void FindOutdated(bool idle);
  /// Whether Work() should not wait for further messages.
  bool is_urgent() const { return is_urgent_; }

  /// Whether the blocks from `first` to `last` may become one. A full section has spans that rely
  /// on the ends of its blocks.
  bool AllowsJoin(uint64_t first, uint64_t last) const;

  /// See Manifest. Only a planned erasure does anything.
  void PlanErasure(uint64_t block) { to_erase_.insert(block); }
  bool Erase(uint64_t block);
  void DropUnused();
  /// The sequences from this block on will be assigned again.
  bool DropBehind(uint64_t block);

 private:
  struct Job;

  SectionPager* pager() const { return index_.pager().sections(); }
  uint64_t CoveredEnd() const;
  uint64_t PostingsOf(const LogBlock& block) const;
  bool IsOutdated(const Section& section) const;
  void FillGap(uint64_t end);
  bool BeginNext();
  bool Begin(const Section& range);
  bool Continue();
  bool AddRows();
  bool Finish();
  bool Abandon();
  bool RemoveFile(uint64_t block);

  BlockFiles& files_;
  LogBlocks& blocks_;
  const LogIndex& index_;
  Manifest& manifest_;
  std::unique_ptr<Job> job_;
  std::set<uint64_t> to_erase_;
  uint64_t old_end_ = 0;
  uint64_t backlog_ = 0;
  uint8_t pause_ = 0;  // blocks or rounds, after a failure
  bool is_urgent_ = false;
};

}  // namespace martlet::store
