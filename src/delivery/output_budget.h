// How much memory may wait for slow readers, and what follows when much of it is used.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

namespace martlet::delivery {

/// Judges what the outputs of all connections take together (max_pending_total). Pure.
///
///     0 ─────────────────── 3/4 ─────────────────────── all ───>
///            free            │          tight            │ spent
///                            │  who publishes to those   │  and the client that is
///                            │  that are behind is held  │  furthest behind is closed
///                            │  to a pace, the slower    │
///                            │  the less there is left   │
///
/// The pace is what makes publishers and readers meet: between the two marks there is one at which
/// as much comes as is read, unless the readers are slower than any publisher may be held to. Then
/// the rest is used up, too, and one of them has to go.
///
/// Thread: its shard's. Each shard has one, and all are told the same.
class OutputBudget {
 public:
  /// Milliseconds that a publisher takes for each MiB, at the first mark and at the second.
  static constexpr uint64_t kFastestPace = 1;
  static constexpr uint64_t kSlowestPace = 100;

  explicit OutputBudget(uint64_t bytes_max = UINT64_MAX) : bytes_max_(bytes_max) {}

  /// `used_bytes`: of all shards.
  void Look(uint64_t used_bytes) {
    const uint64_t tight_from = bytes_max_ / 4 * 3;
    spent_ = used_bytes >= bytes_max_;
    pace_ = 0;
    if (used_bytes <= tight_from) return;
    const uint64_t step = (bytes_max_ - tight_from) / (kSlowestPace - kFastestPace) + 1;
    pace_ = std::min(kSlowestPace, kFastestPace + (used_bytes - tight_from) / step);
  }

  bool tight() const { return pace_ != 0; }
  bool spent() const { return spent_; }
  /// Milliseconds for each MiB; 0: as fast as they like.
  uint32_t pace() const { return static_cast<uint32_t>(pace_); }
  uint64_t bytes_max() const { return bytes_max_; }

  /// Whether shard `self` has the client to close, from how far behind the furthest one of each
  /// shard is. Of equals it is the first.
  static bool HasFurthest(size_t self, std::span<const uint64_t> behind_bytes) {
    const auto furthest = std::max_element(behind_bytes.begin(), behind_bytes.end());
    return *furthest != 0 && furthest - behind_bytes.begin() == static_cast<ptrdiff_t>(self);
  }

 private:
  uint64_t bytes_max_;
  uint64_t pace_ = 0;
  bool spent_ = false;
};

}  // namespace martlet::delivery
