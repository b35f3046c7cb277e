// Describes a full block, without the messages themselves.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace martlet::store {

/// Stored in a file beside the block's, so that startup need not read all messages. It is only an
/// optimization: if it is missing, damaged or older than its block, the block is read.
struct BlockSummary {
  struct Entry {
    uint32_t sequence;  // relative to the block's first
    uint32_t offset;    // of the record
    uint32_t bytes;     // of the record
    uint32_t subject;   // index into `subjects`, shifted; the lowest bit indicates headers
  };
  static constexpr size_t kBeginBytes = 32;
  static constexpr size_t kCompactEntryBytes = 4;

  std::string_view begin;  // the first bytes of the block's file, which identify it
  uint64_t covered = 0;    // how much of the file it describes
  uint64_t last_sequence = 0;
  int64_t last_time_ns = 0;
  std::vector<Entry> entries;
  std::vector<std::string_view> subjects;
  int64_t saved_bytes = 0;  // see LogBlock; 0 for a block without frames
  int64_t deadline_ns = 0;  // see LogDeadlines::BoundOf(); 0: unknown
  /// Entries take about kCompactEntryBytes. 0.2.0 takes such a summary for a damaged one.
  bool is_compact = false;

  std::string Write(uint32_t seed) const;
  /// Tells one written summary from another.
  static uint32_t ChecksumOf(std::string_view text);
  /// Borrows from `text`. Returns nothing if the text is damaged.
  static std::optional<BlockSummary> Read(std::string_view text, uint32_t seed);
};

}  // namespace martlet::store
