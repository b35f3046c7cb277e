// What stays in memory of a block without its entries.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "store/block_files.h"
#include "store/sequence_bitmap.h"

namespace martlet::store {

/// Enough to tell which messages a block has, and to read one with a single request.
/// Sequences are relative to the block.
struct ColdBlock {
  static constexpr uint32_t kPointsInBlock = 64;

  struct SeekPoint {
    uint32_t sequence = 0;
    uint32_t offset = 0;  // of its record or frame
  };

  SequenceBitmap live;
  /// Each message begins less than `spacing` bytes after the last point before it.
  std::vector<SeekPoint> points;
  uint32_t spacing = 0;
  uint32_t with_headers = 0;  // messages
  mutable SeekPoint recent;   // so that a replay passes each record once

  /// The intact record of a live message, or the frame that should have it. Empty if it is not
  /// found, which proves no loss: the damage may lie before it. `end` is that of the file.
  std::string_view Read(BlockFiles& files, uint64_t block, uint64_t end, uint32_t sequence) const;
};

}  // namespace martlet::store
