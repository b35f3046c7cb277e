// Whether a commit waits for the publishers that the last one has answered. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "store/sync_meter.h"

namespace martlet::jetstream {

/// Publishers that wait for their acks come back just after the next sync has begun. They fall into
/// two groups, and each message takes two syncs. So on a slow disk a commit waits until as many
/// publishes have come as were answered, for about half a sync.
///
/// Other publishers do not come back, and only lose that time. Each wait in vain therefore
/// quadruples the commits that go without one, up to kSkipsMax.
class CommitPace {
 public:
  static constexpr uint32_t kSkipsMax = 255;

  /// For one with a reply subject. Returns whether it is the last one that was awaited.
  bool OnPublish() {
    ++gathered_;
    return awaited_ > 0 && --awaited_ == 0;
  }
  /// A commit begins. `sync_us` is what a sync takes at present.
  void OnStart(uint64_t now_ms, uint64_t sync_us) {
    constexpr uint64_t kSyncUsMax = 20'000;
    if (gathered_ == 0) return;
    if (skips_ > 0) {
      --skips_;
    } else if (in_flight_ == 0 && awaited_ == 0 && now_ms <= until_ms_) {
      backoff_ /= 2;
    } else if (until_ms_ != 0) {
      skips_ = std::exchange(backoff_, std::min(4 * backoff_ + 1, kSkipsMax));
    }
    in_flight_ = std::exchange(gathered_, 0);
    awaited_ = 0;
    sync_us = std::min(sync_us, kSyncUsMax);
    // The clock may be about to tick.
    wait_ms_ = static_cast<uint32_t>(1 + (sync_us + 1200) / 2000);
    until_ms_ =
        skips_ == 0 && sync_us >= store::SyncMeter::kSlowUs ? now_ms + 2 + 2 * sync_us / 1000 : 0;
  }
  /// All commits have ended.
  void OnAnswered(uint64_t now_ms) {
    const uint32_t answered = std::exchange(in_flight_, 0);
    if (answered == 0 || until_ms_ == 0) return;
    awaited_ = answered;
    until_ms_ = now_ms + wait_ms_;
  }
  /// When the next commit should begin. Without a publish in it, it never waits.
  uint64_t start_ms() const { return gathered_ > 0 && in_flight_ + awaited_ > 0 ? until_ms_ : 0; }

 private:
  uint64_t until_ms_ = 0;  // 0: the next commit does not wait
  uint32_t wait_ms_ = 0;
  uint32_t gathered_ = 0;
  uint32_t in_flight_ = 0;
  uint32_t awaited_ = 0;
  uint32_t skips_ = 0;
  uint32_t backoff_ = 0;
};

}  // namespace martlet::jetstream
