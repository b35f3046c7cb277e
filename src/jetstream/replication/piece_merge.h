// What the replicas of a stream have between them, and what they lack. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "jetstream/replication/notes.h"
#include "jetstream/stream/records.h"
#include "store/log_recovery.h"
#include "store/message_log.h"

namespace martlet::jetstream {

using store::SequenceRange;

struct MergeRules {
  uint64_t last_sequence = 0;  // of the stream
  bool takes_stubs = false;    // their bodies are still in the bucket
  /// Where a message counts that only a replica has which is behind, and may have missed its
  /// removal.
  std::span<const SequenceRange> doubtful = {};
};

struct MergedPiece {
  uint64_t last = 0;                 // the last sequence that all pieces cover
  std::string messages;              // as in an entry
  std::vector<uint64_t> unreadable;  // they exist, and no piece has them
  bool has_declined = false;         // a message that `doubtful` could have let in
};

/// The pieces with the best standing say which messages exist, and any piece may supply one.
/// They begin at the same sequence. Nothing: one is malformed.
std::optional<MergedPiece> MergePieces(std::span<const note::Piece> pieces,
                                       const MergeRules& rules);

/// The sequences whose messages `log` may have lost. Its load has found them, unless those are
/// too few to explain what it lacks; then any gap may be a loss.
std::vector<SequenceRange> SuspectedRanges(const store::MessageLog& log, const LogTotals& expected);

/// Adds the sequences in these ranges that `log` lacks.
void AddGaps(std::span<const SequenceRange> ranges, const store::MessageLog& log,
             store::LoadReport& lost);

}  // namespace martlet::jetstream
