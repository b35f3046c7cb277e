// The rows of a log's cold blocks, in a few files.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "store/block_files.h"
#include "store/log_blocks.h"

namespace martlet::store {

/// Each row stands for one version of one block's file, and counts only while the file has that
/// version. So rows need no sync and no order, and a release that ignores them may change blocks.
///
/// A segment has the rows of the blocks from its name up to the next segment's.
///
/// Thread: one.
/// Errors: a row that cannot be written or read is left out, and its block is read at a start.
class Manifest {
 public:
  explicit Manifest(BlockFiles& files) : files_(files) {}

  /// A start calls Take() for its blocks in order, and then for UINT64_MAX. Empty: no valid row.
  void BeginLoad(const BlockFiles::Names& names);
  std::string Take(uint64_t block);

  /// REQUIRES: the row describes the block's file, which is durable.
  void Add(uint64_t block, std::string_view row);
  /// No file has a row of this block after the directory's next sync. False: the disk says why.
  /// Blocks that it has taken in, before `end`, may have left rows too.
  bool Erase(uint64_t block, uint64_t end);
  /// Removes the segments whose blocks have all gone.
  void DropUnused(const LogBlocks& blocks);
  /// The same for those whose blocks are all in that range.
  void DropBetween(uint64_t first, uint64_t end);

 private:
  struct Segment {
    uint64_t bytes = 0;
    uint64_t valid_bytes = 0;  // when they were last checked
    uint64_t last_block = 0;
  };
  using Segments = std::map<uint64_t, Segment>;
  using Rows = std::map<uint64_t, std::string>;

  size_t SegmentBytes() const { return std::max(files_.block_bytes() / 16, kPageBytes); }
  Segments::iterator SegmentOf(uint64_t block);
  std::string Encode(uint64_t block, uint64_t version, std::string_view row) const;
  /// Reads the valid `rows` of a segment, and rewrites or removes it to drop the others.
  bool Clean(Segments::iterator segment, Rows& rows, uint64_t erased = 0);

  BlockFiles& files_;
  Segments segments_;
  // Of a start.
  uint64_t loaded_up_to_ = 0;
  Rows loaded_;
};

}  // namespace martlet::store
