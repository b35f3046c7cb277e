// Limits the memory held for slow readers, and defines what happens near the limit.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>

namespace martlet::delivery {

/// Assesses the total output memory of all connections (max_pending_total). Pure.
///
///     0 ─────────────────── 3/4 ─────────────────────── all ───>
///            free            │          tight            │ spent
///                            │  publishers to lagging    │  and the client that is
///                            │  readers are paced: the   │  furthest behind is closed
///                            │  less memory is left,     │
///                            │  the slower the pace      │
///
/// Pacing balances publishers and readers: at some point between the two marks, data arrives as
/// fast as it is read, unless the readers are slower than the slowest permitted pace. Then the rest
/// of the budget is used up too, and one reader is closed.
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

  /// Whether shard `self` has the client to close, given the largest backlog on each shard. In a
  /// tie, the first shard does.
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
