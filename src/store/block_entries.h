// Gets the entries of a cold block from its files.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "store/block_files.h"
#include "store/log_blocks.h"
#include "store/subjects.h"

namespace martlet::store {

/// One entry for each live message, in agreement with the block's totals and with the subjects.
struct BlockEntries {
  struct OfSubject {
    uint32_t id = 0;
    std::vector<uint32_t> sequences;  // relative to the block
  };

  std::vector<LogEntry> entries;
  std::vector<OfSubject> spans;  // the sequences that each span in this block stands for
  bool is_from_summary = false;
  /// Neither file has some of the messages. Their entries cannot be read, and may have each other's
  /// subjects and sizes.
  bool has_lost = false;
};

/// From the summary, or else from the block. It leaves all views of messages valid. On a fiber it
/// yields. Nothing: the disk has refused, and says why. Without `guesses`, lost messages
/// count as removed ones. REQUIRES: with it, no wide span reaches the block.
std::optional<BlockEntries> ReadEntries(BlockFiles& files, const LogBlock& block,
                                        const Subjects& subjects, bool guesses);

/// The entry of one live message, from the records around it. It leaves views valid too. Nothing:
/// it takes ReadEntries().
std::optional<LogEntry> ReadEntry(BlockFiles& files, const LogBlock& block, uint64_t sequence,
                                  const Subjects& subjects);

}  // namespace martlet::store
