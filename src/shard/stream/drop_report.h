// Logs the messages for streams that a shard had to drop.
#pragma once

#include <cstdint>

#include "base/timer_wheel.h"
#include "session/shard_context.h"

namespace martlet::shard {

/// At most one line in a second.
///
/// Thread: its shard's.
class DropReport {
 public:
  explicit DropReport(session::ShardContext& context) : context_(context) {}

  /// A stream had no room for a message.
  void Add() {
    ++dropped_;
    Arm();
  }
  /// The outbox, which counts its own, has records that wait.
  void Watch() {
    if (context_.outbox.streams_stalled()) Arm();
  }
  void Stop() { timer_.Disarm(); }

 private:
  void Arm();
  void OnTimer();

  session::ShardContext& context_;
  uint64_t dropped_ = 0;
  base::Timer timer_ = base::Timer::Bind<&DropReport::OnTimer>(this);
};

}  // namespace martlet::shard
