// Work on the files of streams that no request asks for.
#pragma once

#include "base/timer_wheel.h"
#include "jetstream/context.h"

namespace martlet::jetstream {

/// Syncs the streams that were written, at the sync interval, and reclaims the space of removed
/// messages. Both go in rounds over the streams that need it, a few of them in each millisecond.
///
/// Thread: that of the engine.
class Housekeeper {
 public:
  /// A stream counts as idle if it has not changed from one round to the next.
  static constexpr uint64_t kReclaimMs = 2000;

  explicit Housekeeper(Context& context) : context_(context) {}

  /// Once, when the streams are loaded.
  void Start();
  /// After each turn.
  void Watch();
  /// Syncs all written streams at once.
  void SyncAll();

 private:
  void ArmSyncTimer();
  void OnSyncTimer();
  void OnReclaimTimer();

  Context& context_;
  // What is left of the present rounds.
  WorkList<StreamStorage> to_sync_;
  WorkList<StreamStorage> to_inspect_;
  WorkList<StreamStorage> reclaiming_;
  base::Timer sync_timer_ = base::Timer::Bind<&Housekeeper::OnSyncTimer>(this);
  base::Timer reclaim_timer_ = base::Timer::Bind<&Housekeeper::OnReclaimTimer>(this);
};

}  // namespace martlet::jetstream
