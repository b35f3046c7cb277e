#include "jetstream/stream/housekeeper.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "jetstream/stream/stream_storage.h"

namespace martlet::jetstream {

void Housekeeper::OnLoaded() {
  context_.timers.Arm(sync_timer_, 1);
  OnRemoved();
}

void Housekeeper::OnWritten() {
  constexpr std::chrono::minutes kUsual{2};
  constexpr uint64_t kWriteMs = 200;
  if (storage_.log().has_late_writes() && !write_timer_.armed()) {
    context_.timers.Arm(write_timer_, kWriteMs);
  }
  if (sync_timer_.armed()) return;
  const std::chrono::nanoseconds own = context_.settings.options.sync_interval;
  const auto interval = std::chrono::duration_cast<std::chrono::milliseconds>(
      own.count() == 0 ? std::chrono::nanoseconds(kUsual) : own);
  context_.timers.Arm(sync_timer_, std::max<uint64_t>(static_cast<uint64_t>(interval.count()), 1));
}

void Housekeeper::OnWriteTimer() { storage_.WantWrites(); }

void Housekeeper::OnSyncTimer() { storage_.Sync(); }

// It comes back until it has found the stream idle.
void Housekeeper::OnReclaimTimer() {
  if (storage_.failed() || !context_.engine.disk_failure.empty()) return OnRemoved();
  const store::LogState before = std::exchange(inspected_at_, storage_.log().state());
  // A new block takes room before it frees any.
  const bool idle = before.last_sequence == inspected_at_.last_sequence &&
                    before.messages == inspected_at_.messages && context_.engine.HasDiskRoom();
  if (!idle) OnRemoved();
  storage_.FindWaste(idle);
  OnCompactTimer();
}

void Housekeeper::OnCompactTimer() {
  if (!context_.engine.disk_failure.empty()) return OnRemoved();
  if (storage_.CommitIfUntidy()) context_.timers.Arm(compact_timer_, 1);
}

}  // namespace martlet::jetstream
