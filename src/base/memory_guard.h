// Says when the process uses nearly all the memory that it may.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

namespace martlet::base {

enum class MemoryLevel : uint8_t {
  kEnough,
  kTight,     // caches shrink
  kShort,     // new work is refused, but for what an operator needs
  kCritical,  // and most of that
};

/// While memory is short, the server refuses new connections, subscriptions and stored messages, so
/// that those that exist go on. Pure: the callers measure.
///
/// Who writes: any shard, one at a time. Who reads: all. Relaxed: a decision that comes a moment
///             late is still a good one.
class MemoryGuard {
 public:
  enum class Change : uint8_t { kNone, kShort, kEnough };

  /// Before the threads start. 0: there is no limit.
  void SetLimit(uint64_t bytes) { limit_bytes_ = bytes; }

  /// True for one caller in each interval, which then calls Judge().
  bool IsDue(uint64_t now_ms) {
    uint64_t due = next_ms_.load(kRelaxed);
    return now_ms >= due && limit_bytes_ != 0 &&
           next_ms_.compare_exchange_strong(due, now_ms + pause_ms_.load(kRelaxed), kRelaxed);
  }
  /// `used_bytes`: of the whole process.
  Change Judge(uint64_t used_bytes) {
    constexpr uint64_t kGrowthBytesInMs = uint64_t{2} << 20;
    const bool before = is_short();
    const bool now = used_bytes >= (before ? enough_below() : short_from());
    const MemoryLevel level = used_bytes >= Percent(92)   ? MemoryLevel::kCritical
                              : now                       ? MemoryLevel::kShort
                              : used_bytes >= Percent(75) ? MemoryLevel::kTight
                                                          : MemoryLevel::kEnough;
    const bool stays = level_.exchange(level, kRelaxed) == level;
    // Or a fast publisher would pass a small limit between two measurements.
    const uint64_t room_ms = now ? kPauseMs : (short_from() - used_bytes) / kGrowthBytesInMs;
    pause_ms_.store(std::clamp<uint64_t>(room_ms, 5, kPauseMs), kRelaxed);
    if (!stays || level != MemoryLevel::kCritical) admitted_.store(0, kRelaxed);
    // Above the level at which a leader with the same limit refuses. Small messages take several
    // times their size, and buffers on their way.
    copy_room_.store((Percent(89) - std::min(used_bytes, Percent(89))) / 8, kRelaxed);
    copied_.store(0, kRelaxed);
    if (now == before) return Change::kNone;
    return now ? Change::kShort : Change::kEnough;
  }

  /// While memory is short, a few in each interval. While it is critical, a few in all.
  bool AdmitConnection() {
    if (!is_short()) return true;
    return admitted_.fetch_add(1, kRelaxed) < (level() == MemoryLevel::kShort ? 4U : 32U);
  }
  /// For a client that has so many. One is enough for requests.
  bool AllowsSubscription(size_t present) const {
    return !is_short() || present < (level() == MemoryLevel::kShort ? 8U : 1U);
  }
  /// How many bytes of messages a replica may fetch to catch up. 0: memory is full. Nothing: the
  /// next measurement must show what earlier ones have taken.
  std::optional<uint64_t> ReserveForCopy(uint64_t wanted) const {
    constexpr uint64_t kRoomMin = uint64_t{64} << 10;
    const uint64_t room = copy_room_.load(kRelaxed);
    if (room < kRoomMin) return 0;
    const uint64_t taken = copied_.fetch_add(wanted, kRelaxed);
    if (taken > room - kRoomMin) return std::nullopt;
    return std::min(wanted, room - taken);
  }

  MemoryLevel level() const { return level_.load(kRelaxed); }
  bool is_short() const { return level() >= MemoryLevel::kShort; }
  uint64_t limit_bytes() const { return limit_bytes_; }
  /// Sockets, the page cache and other processes of a container need the rest.
  uint64_t short_from() const { return Percent(85); }
  uint64_t enough_below() const { return Percent(80); }

 private:
  static constexpr uint64_t kPauseMs = 100;
  static constexpr std::memory_order kRelaxed = std::memory_order_relaxed;

  uint64_t Percent(uint64_t percent) const { return limit_bytes_ / 100 * percent; }

  uint64_t limit_bytes_ = 0;
  std::atomic<MemoryLevel> level_{MemoryLevel::kEnough};
  std::atomic<uint32_t> admitted_{0};
  std::atomic<uint64_t> copy_room_{UINT64_MAX};
  mutable std::atomic<uint64_t> copied_{0};  // since the last measurement
  std::atomic<uint64_t> next_ms_{0};
  std::atomic<uint64_t> pause_ms_{kPauseMs};
};

}  // namespace martlet::base
