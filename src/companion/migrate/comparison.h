// Decides whether a copy equals its source. Pure.
//
// The copy is always read before the source. So what the source still has, and the copy has
// passed without keeping it, is really missing, however fast both change.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "companion/migrate/answers.h"

namespace martlet::migrate {

/// Names the part in which two messages differ, or returns an empty text. The headers that state
/// conditions for a publish do not count, because mirrors drop them.
std::string_view DifferenceOf(const StoredMessage& source, const StoredMessage& copy);

/// Whether the message's own TTL ends at about `now_ns` or earlier. Each side applies it by itself.
bool IsExpiring(const StoredMessage& message, int64_t now_ns);

/// Compares the messages of a range of sequences, many at a time. Each probe asks both sides for
/// the first message at or after a sequence, so a gap of any length costs one round.
class Walk {
 public:
  /// Begins after `verified`. `stride` is the number of sequences that one lane takes at a time.
  Walk(uint64_t verified, uint64_t last, uint64_t stride)
      : frontier_(verified + 1), last_(last), stride_(stride) {}

  /// The sequences to probe next, at most `count`. None: the walk is over.
  std::vector<uint64_t> Probes(size_t count);
  /// Takes the answers for the probe with this index. `may_lack`: the source's message is expiring.
  void Take(size_t index, const StoredMessage& source, const StoredMessage& copy, bool may_lack);

  /// Up to here the copy has all that the source has, once the extras are deleted.
  uint64_t verified() const;
  /// Returns and forgets the sequences that only the copy has.
  std::vector<uint64_t> TakeExtras();
  /// What has stopped the walk. Empty if nothing has, or if the copy is only behind.
  const std::string& fault() const { return fault_; }

 private:
  struct Lane {
    uint64_t next;
    uint64_t last;
  };
  bool IsOpen(const Lane& lane) const { return lane.next <= lane.last && lane.next <= last_; }
  void StopAt(uint64_t sequence, std::string fault);

  std::vector<Lane> lanes_;  // in order
  uint64_t frontier_;        // the first sequence that no lane has had
  uint64_t last_;
  uint64_t stride_;
  std::vector<uint64_t> extras_;
  std::string fault_;
};

/// A stride that gives a lane several messages, and keeps all lanes within a few files.
uint64_t StrideFor(const StreamState& state);

/// Whether the lists of gaps are short enough to ask for.
bool CanListGaps(const StreamState& source, const StreamState& copy);

struct GapDifference {
  std::vector<uint64_t> extras;  // deleted on the source only
  bool lacks = false;            // whether the copy has lost something that the source has
};
/// Nothing if a list is incomplete.
std::optional<GapDifference> CompareGaps(const StreamFacts& source, const StreamFacts& copy);

/// Whether a verified copy that can only have lost its oldest messages has the source's messages.
bool HasSameCounts(const StreamState& source, const StreamState& copy);

}  // namespace martlet::migrate
