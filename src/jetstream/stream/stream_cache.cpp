#include "jetstream/stream/stream_cache.h"

#include <utility>

#include "jetstream/context.h"

namespace martlet::jetstream {

void StreamCache::Use(Entry& entry) {
  bytes_ -= entry.bytes_;
  entry.bytes_ = entry.log_.CachedBytes();
  bytes_ += entry.bytes_;
  entry.used_ms_ = timers_.now();
  entry.Unlink();
  entries_.PushBack(entry);
  if (!timer_.armed()) timers_.Arm(timer_, kIdleMs);
}

// What cannot be dropped yet awaits a commit or a sync, which calls Use() again.
void StreamCache::Drop(Entry& entry, bool is_idle) {
  entry.Unlink();
  bytes_ -= std::exchange(entry.bytes_, 0);
  entry.must_drop_ = true;
  entry.is_idle_ = is_idle;
  // What its consumers keep goes when it is idle.
  if (!is_idle && entry.log_.pager().has_cached()) entries_.PushBack(entry);
  if (!entry.context_.is_suspended()) entry.EndTurn();
}

void StreamCache::Trim(bool is_tight) {
  while (bytes_ > (is_tight ? budget_bytes_ / 8 : budget_bytes_)) Drop(*Oldest(), false);
}

void StreamCache::OnTimer() {
  constexpr size_t kDropsMax = 256;
  constexpr uint64_t kCheckMs = 1000;
  for (size_t drops = 0; Oldest() != nullptr; ++drops) {
    if (Oldest()->used_ms_ + kIdleMs > timers_.now()) return timers_.Arm(timer_, kCheckMs);
    if (drops == kDropsMax) return timers_.Arm(timer_, 1);
    Drop(*Oldest(), true);
  }
}

}  // namespace martlet::jetstream
