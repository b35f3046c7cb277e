// Brings the shards to a halt for an upgrade, and collects their state.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <vector>

#include <absl/status/status.h>

#include "base/timer_wheel.h"
#include "delivery/shard_outbox.h"
#include "handover/fields.h"
#include "shard/handover_record.h"

namespace martlet::control {

/// Takes all shards through the steps of shard::HandoverStep.
///
/// Thread:     the control shard's.
class Handover {
 public:
  struct Handlers {
    /// From here on there is no way back but through the record. The control shard's own parts
    /// stop to accept and to dial, and keep their listening sockets.
    std::function<void()> suspend;
    /// Whether those parts have no work in progress. It is asked until it is true, or for a second.
    std::function<bool()> is_idle;
    /// The state of each shard. All of them have stopped for good, so it must not return.
    std::function<void(std::vector<handover::Writer> shards)> exported;
    /// Only before `suspend`. The server goes on as before.
    std::function<void(absl::Status why)> cancelled;
  };

  Handover(unsigned shards, base::TimerWheel& timers, delivery::ShardOutbox& outbox,
           Handlers handlers);

  /// For a dry run. REQUIRES: !busy().
  void Count(std::function<void(const shard::Staying&)> done);
  /// Clients that cannot stay have `grace` to leave by themselves. REQUIRES: !busy().
  void Begin(std::chrono::nanoseconds grace);
  /// For a shutdown. Returns false if it is too late.
  bool Cancel(absl::Status why);
  bool busy() const;
  /// As of the beginning of the last hand-over.
  const shard::Staying& staying() const { return staying_; }

  void OnRecord(const shard::HandoverRecord& record);

 private:
  shard::Staying staying_;
};

}  // namespace martlet::control
