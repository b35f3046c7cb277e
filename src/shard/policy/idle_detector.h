// Whether a shard has become quiet, and has memory that it could give back.
#pragma once

#include <cstdint>

namespace martlet::shard {

/// Decides when a shard that was busy gives memory back. Pure: it reads no clock.
///
/// The memory in buffers, caches and the allocator grows with work. So this class counts work, as
/// bytes moved and as connections and subscriptions created:
///
///             much work                         much less since the last look, twice
///   resting ────────────> watching: a look from time to time ───────────────────────> trim
///      ^                                                                               │
///      └───────────────────────────────────────────────────────────────────────────────┘
///
/// "Much less" means almost nothing, or a small fraction of the busiest interval. So a server that
/// is never idle also returns the memory that a flood has left. That happens once for each flood.
///
/// A shard that rests has no timer: PINGs of idle clients are work, too, but need weeks for as much
/// as a trim takes.
///
/// Thread: its shard's.
class IdleDetector {
 public:
  static constexpr uint64_t kLookMs = 2500;
  /// Less than this between two looks: a quiet time.
  static constexpr uint64_t kTrickle = uint64_t{8} << 10;
  /// ... or less than this part of the busiest time since the last trim.
  static constexpr uint64_t kMuchLess = 64;
  /// With less work than this since the last trim, there is no memory to return.
  static constexpr uint64_t kWorthIt = uint64_t{256} << 10;
  static constexpr unsigned kQuietLooks = 2;

  /// Totals of the shard, from any origin.
  struct Totals {
    uint64_t bytes = 0;          // received from clients, and sent in messages
    uint64_t connects = 0;       // connections accepted
    uint64_t connections = 0;    // open
    uint64_t subscriptions = 0;  // there
  };

  /// Whether looks are worth their timer.
  bool WantsLooks(const Totals& now) const { return WorkSince(trimmed_, now) >= kWorthIt; }
  /// A look: kLookMs after WantsLooks() said yes for the first time, and after each other one.
  /// True: now is the time to trim, and looks end.
  bool Look(const Totals& now);

 private:
  static uint64_t WorkSince(const Totals& before, const Totals& now);

  Totals trimmed_;        // at the last trim
  Totals looked_;         // at the last look
  uint64_t busiest_ = 0;  // work between two looks, since the last trim
  unsigned quiet_looks_ = 0;
};

}  // namespace martlet::shard
