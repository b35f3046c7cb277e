// The index files in which nats-server records which messages of its blocks still exist.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace martlet::archive {

/// The state of a stream, or of one block, at the time when its index was written. A block keeps
/// the records of removed messages, and many removals leave no tombstone.
struct StreamState {
  struct Range {
    uint64_t first = 0;
    uint64_t last = 0;  // inclusive
  };

  /// Whether the message had already been removed.
  bool IsRemoved(uint64_t sequence) const;
  /// The number of messages up to a sequence.
  uint64_t CountUpTo(uint64_t sequence) const;

  uint64_t first_sequence = 0;
  uint64_t last_sequence = 0;
  int64_t last_time_ns = 0;
  uint64_t messages = 0;
  std::vector<Range> ranges;   // of these messages: ascending and disjoint
  uint64_t last_block = 0;     // its number; only in index.db
  uint64_t last_checksum = 0;  // of the last record
};

/// Reads an `index.db` (since 2.10): written at a clean stop, and older than the blocks after any
/// other. Nothing: it is damaged, contradicts itself, or has an unknown version.
///
/// Source: reference recoverFullState.
std::optional<StreamState> ReadStreamState(std::string_view stream, std::string_view text);

/// The same for the `<number>.idx` of one block (up to 2.9).
///
/// Source: reference readIndexInfo.
std::optional<StreamState> ReadBlockState(std::string_view text);

}  // namespace martlet::archive
