#include "jetstream/housekeeper.h"

#include <algorithm>
#include <chrono>

#include "jetstream/stream/stream_storage.h"

namespace martlet::jetstream {

void Housekeeper::Start() {
  OnSyncTimer();
  Watch();
}

void Housekeeper::Watch() {
  if (reclaim_timer_.armed() || context_.untidy_streams.empty()) return;
  context_.timers.Arm(reclaim_timer_, kReclaimMs);
}

void Housekeeper::SyncAll() {
  to_sync_.TakeFrom(context_.unsynced_streams);
  to_sync_.Drain([](StreamStorage& stream) { stream.Sync(); });
}

void Housekeeper::ArmSyncTimer() {
  constexpr std::chrono::minutes kUsual{2};
  const std::chrono::nanoseconds own = context_.settings.options.sync_interval;
  const auto interval = std::chrono::duration_cast<std::chrono::milliseconds>(
      own.count() == 0 ? std::chrono::nanoseconds(kUsual) : own);
  context_.timers.Arm(sync_timer_, std::max<uint64_t>(static_cast<uint64_t>(interval.count()), 1));
}

void Housekeeper::OnSyncTimer() {
  constexpr size_t kStreamsInTick = 8;
  if (to_sync_.empty()) to_sync_.TakeFrom(context_.unsynced_streams);
  size_t streams = 0;
  to_sync_.DrainWhile([&](StreamStorage& stream) {
    stream.Sync();
    return ++streams < kStreamsInTick;
  });
  to_sync_.empty() ? ArmSyncTimer() : context_.timers.Arm(sync_timer_, 1);
}

// One stream at a time, and one compaction of it in each commit.
void Housekeeper::OnReclaimTimer() {
  constexpr size_t kStreamsInTick = 256;
  if (!context_.disk_failure.empty()) return context_.timers.Arm(reclaim_timer_, kReclaimMs);
  if (to_inspect_.empty() && reclaiming_.empty()) to_inspect_.TakeFrom(context_.untidy_streams);
  bool commits = false;
  size_t streams = 0;
  const auto visit = [&](StreamStorage& stream, bool goes_on) {
    commits = stream.Reclaim(goes_on);
    if (commits) reclaiming_.Add(stream.reclaiming());
    return !commits && ++streams < kStreamsInTick;
  };
  reclaiming_.DrainWhile([&](StreamStorage& stream) { return visit(stream, true); });
  if (!commits) to_inspect_.DrainWhile([&](StreamStorage& stream) { return visit(stream, false); });
  if (commits) context_.host.WantWork();
  commits || !to_inspect_.empty() ? context_.timers.Arm(reclaim_timer_, 1) : Watch();
}

}  // namespace martlet::jetstream
