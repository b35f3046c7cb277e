// Describes a full block by its subjects, without an entry for each message. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/cold_block.h"
#include "store/log_blocks.h"
#include "store/subjects.h"

namespace martlet::store {

/// All that a start needs of a block that stays cold. Sequences are relative to the block.
struct BlockRow {
  struct Part {
    std::string_view subject;  // borrowed
    uint32_t id = 0;           // of the subject; not stored
    uint32_t messages = 0;
    uint32_t begin = 0;    // in `sequences`
    bool is_span = false;  // only its first and last sequence are listed
  };

  // See LogBlock.
  uint64_t written = 0;
  uint64_t live_bytes = 0;
  int64_t saved_bytes = 0;
  uint32_t messages = 0;
  uint32_t summary_checksum = 0;
  bool packed = false;
  bool has_stubs = false;
  ColdBlock cold;
  std::vector<Part> parts;  // one for each subject
  std::vector<uint32_t> sequences;
  int64_t deadline_ns = 0;  // see LogDeadlines::BoundOf(); 0: unknown

  /// A rarer subject keeps its sequences, or its reader would load a block for every few messages.
  static size_t SpanMin(size_t block_bytes) {
    return std::clamp<size_t>(block_bytes / kPageBytes, 3, 16);
  }
  /// For a section, which has the subjects.
  static BlockRow WithoutParts(const LogBlock& block, size_t block_bytes);
  /// REQUIRES: the block has its entries.
  static BlockRow Of(const LogBlock& block, const Subjects& subjects, size_t block_bytes);
  std::span<const uint32_t> SequencesOf(const Part& part) const {
    return std::span(sequences).subspan(part.begin, part.is_span ? 2 : part.messages);
  }
  SequenceSpan SpanOf(const Part& part, uint64_t block) const {
    return {block + sequences[part.begin], sequences[part.begin + 1] - sequences[part.begin],
            part.messages};
  }

  uint32_t postings() const {
    return static_cast<uint32_t>(std::ssize(sequences) -
                                 std::ranges::count_if(parts, &Part::is_span));
  }

  std::string Write() const;
  /// Borrows from `text`. Nothing: it is malformed, or contradicts itself.
  static std::optional<BlockRow> Read(std::string_view text, bool has_parts = true);
};

}  // namespace martlet::store
