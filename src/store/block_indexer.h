// Writes the derived files of full blocks, and pages old blocks out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>

#include "store/block_files.h"
#include "store/log_blocks.h"
#include "store/log_index.h"
#include "store/manifest.h"
#include "store/section_indexer.h"

namespace martlet::store {

/// A full block gets a summary. When another one is full behind it, it gets a row in the manifest
/// and is paged out. The first block is left alone, because limits remove messages there.
///
/// Thread: one.
/// Errors: none count; a block without these files is read instead.
class BlockIndexer {
 public:
  BlockIndexer(BlockFiles& files, LogBlocks& blocks, const LogIndex& index)
      : files_(files), blocks_(blocks), index_(index), manifest_(files) {}

  Manifest& manifest() { return manifest_; }
  SectionIndexer& sections() { return sections_; }

  /// REQUIRES: the block is full, and all up to its end is durable.
  void Summarize(LogBlock& block, bool for_row = false);
  /// Indexes up to so many of the blocks that have grown old. Without `writes` they are only paged
  /// out.
  void IndexOld(size_t count_max, bool writes, uint64_t below = UINT64_MAX);
  /// How many blocks that has not reached.
  size_t backlog() const { return blocks_.size() - blocks_.BlockOf(passed_); }

  /// Lists the old blocks without a valid row, if they have not changed since the last call.
  void FindOutdated(bool idle);
  void OnRewritten(const LogBlock& block) {
    if (IsOld(blocks_.BlockOf(block.first)) && IsWorthPaging()) outdated_.insert(block.first);
  }
  bool has_outdated() const { return !outdated_.empty() || sections_.is_urgent(); }
  void IndexOutdated();
  /// For a full block whose new file is durable.
  void IndexNow(LogBlock& block, bool writes);

 private:
  bool IsWorthPaging() const;
  bool IsOld(size_t at) const { return at > 0 && at + 2 < blocks_.size(); }
  void Index(LogBlock& block, bool writes);
  bool HasRoomForEachBlock(uint64_t bytes) { return files_.HasRoom(2 * bytes * blocks_.size()); }
  void Save(LogBlock& block, BlockRow& row);

  BlockFiles& files_;
  LogBlocks& blocks_;
  const LogIndex& index_;
  Manifest manifest_;
  SectionIndexer sections_{files_, blocks_, index_, manifest_};
  uint64_t passed_ = 0;  // the last block that IndexOld() has seen
  std::set<uint64_t> outdated_;
};

}  // namespace martlet::store
