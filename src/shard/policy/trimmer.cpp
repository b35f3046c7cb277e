#include "shard/policy/trimmer.h"

#include <utility>

#include "base/heap_trim.h"
#include "shard/shard.h"

namespace martlet::shard {

void Trimmer::Watch() {
  if (look_timer_.armed() || !idle_detector_.WantsLooks(Work())) return;
  shard_.context().timers.Arm(look_timer_, IdleDetector::kLookMs);
}

void Trimmer::WatchStreams(int64_t bytes) {
  // Freed memory counts against the limit until the heap is trimmed.
  const bool is_tight =
      shard_.context().outbox.interconnect().memory().level() != base::MemoryLevel::kEnough;
  if ((shrink_detector_.HasShrunk(bytes) || is_tight) == shrink_timer_.armed()) return;
  if (shrink_timer_.armed()) return shrink_timer_.Disarm();
  shard_.context().timers.Arm(shrink_timer_, ShrinkDetector::kDelayMs);
}

void Trimmer::OnShrunk() {
  shrink_detector_.OnTrimmed();
  due_ = true;
}

IdleDetector::Totals Trimmer::Work() const {
  const delivery::ShardStats& stats = shard_.context().stats;
  return {.bytes = shard_.loop().stats().received_bytes.Get() + stats.all_out_bytes(),
          .connects = stats.total_connections.Get(),
          .connections = stats.connections.Get(),
          .subscriptions = stats.subscriptions.Get()};
}

void Trimmer::OnLook() {
  if (idle_detector_.Look(Work())) return OnRetiredFreed();
  shard_.context().timers.Arm(look_timer_, IdleDetector::kLookMs);
}

// What the shard retired from the index is freed in portions, one with each sleep: a million
// subscriptions are 25 ms. As long as that goes on there will be more to give back.
void Trimmer::OnRetiredFreed() {
  session::ShardContext& context = shard_.context();
  const size_t waiting = context.index.reclaimer().waiting(context.shard);
  const size_t before = std::exchange(retired_waiting_, waiting);
  if (waiting > 0 && waiting < before) return context.timers.Arm(free_timer_, 1);
  retired_waiting_ = SIZE_MAX;
  due_ = true;
}

void Trimmer::Trim() {
  due_ = false;
  session::ShardContext& context = shard_.context();
  shard_.loop().Trim();
  context.pool.Trim();
  context.cache.Clear();
  context.publish_cache.Clear();
  base::TrimHeap();
}

void Trimmer::Stop() {
  look_timer_.Disarm();
  shrink_timer_.Disarm();
  free_timer_.Disarm();
}

}  // namespace martlet::shard
