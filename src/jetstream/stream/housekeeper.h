// Work on the files of a stream that no request asks for.
#pragma once

#include <cstdint>

#include "jetstream/context.h"
#include "store/log_index.h"

namespace martlet::jetstream {

class StreamStorage;

/// Writes what a commit has left to the journal, syncs a stream within the sync interval, and
/// reclaims the space of removed messages, one compaction in each commit.
///
/// Ownership: its storage's.
class Housekeeper {
 public:
  /// A stream counts as idle if it has not changed for so long.
  static constexpr uint64_t kReclaimMs = 2000;

  Housekeeper(Context& context, StreamStorage& storage) : context_(context), storage_(storage) {}

  void OnLoaded();
  void OnWritten();
  /// The files may waste space.
  void OnRemoved() {
    if (!reclaim_timer_.armed()) context_.timers.Arm(reclaim_timer_, kReclaimMs);
  }

 private:
  void OnWriteTimer();
  void OnSyncTimer();
  void OnReclaimTimer();
  void OnCompactTimer();

  Context& context_;
  StreamStorage& storage_;
  store::LogState inspected_at_;  // the state at the last search for waste
  Timer write_timer_ = Timer::Bind<&Housekeeper::OnWriteTimer>(this);
  Timer sync_timer_ = Timer::Bind<&Housekeeper::OnSyncTimer>(this);
  Timer reclaim_timer_ = Timer::Bind<&Housekeeper::OnReclaimTimer>(this);
  Timer compact_timer_ = Timer::Bind<&Housekeeper::OnCompactTimer>(this);
};

}  // namespace martlet::jetstream
