// Gives back the memory that busy times have left behind.
#pragma once

#include <cstddef>
#include <cstdint>

#include "base/timer_wheel.h"
#include "shard/policy/idle_detector.h"
#include "shard/policy/shrink_detector.h"

namespace martlet::shard {

class Shard;

/// Returns memory after the shard has been nearly idle for a while, and after the nodes that it
/// retired from the index are freed.
///
/// Thread: the shard's.
class Trimmer {
 public:
  explicit Trimmer(Shard& shard) : shard_(shard) {}

  /// At the end of each turn: begins to look for a quiet time if there has been much to do.
  void Watch();
  /// The same on a stream shard, with StreamPort::MessageMemory().
  void WatchStreams(int64_t bytes);
  bool is_due() const { return due_; }
  /// Returns all memory that is allocated again on demand. Call it at the end of a turn, because
  /// unhandled completions point into receive buffers.
  ///
  /// Takes 0.7 ms where a million subscriptions are alive, and 2 ms where they have just gone, most
  /// of it inside the kernel.
  void Trim();
  /// The shard ends.
  void Stop();

 private:
  IdleDetector::Totals Work() const;
  void OnLook();
  void OnShrunk();
  void OnRetiredFreed();

  Shard& shard_;
  IdleDetector idle_detector_;
  ShrinkDetector shrink_detector_;
  size_t retired_waiting_ = SIZE_MAX;  // in the index, when last looked at
  bool due_ = false;
  base::Timer look_timer_ = base::Timer::Bind<&Trimmer::OnLook>(this);
  base::Timer shrink_timer_ = base::Timer::Bind<&Trimmer::OnShrunk>(this);
  base::Timer free_timer_ = base::Timer::Bind<&Trimmer::OnRetiredFreed>(this);
};

}  // namespace martlet::shard
