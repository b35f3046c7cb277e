// Notices when a shard runs short of CPU, memory or buffers.
#pragma once

#include <cstdint>
#include <utility>

#include "base/cpu_wait.h"
#include "base/log.h"
#include "base/memory_guard.h"
#include "io/loop.h"
#include "shard/policy/affinity.h"

namespace martlet::shard {

/// Measures for Affinity and base::MemoryGuard, pins and unpins the thread, and logs shortages.
///
/// Thread: its shard's, including the constructor: it measures the thread that constructs it.
class ResourceWatch {
 public:
  ResourceWatch(unsigned shard, Seat seat, base::Log& log)
      : shard_(shard), seat_(std::move(seat)), log_(log) {}

  /// How long the thread has waited for a CPU in all; 0 if unknown. A system call.
  uint64_t CpuWaitNs() const { return cpu_wait_.Nanoseconds().value_or(0); }
  /// Leaves a crowded CPU or returns to it. Cheap enough for every turn.
  void WatchCpu(uint64_t now_ns) {
    if (affinity_.WindowEnds(now_ns)) JudgeAffinity(now_ns);
  }
  /// Tells the guard how much memory the process uses, if that is due.
  void WatchMemory(base::MemoryGuard& memory, uint64_t now_ms);
  /// Logs the first lack of receive buffers and the first overflow of the completion queue.
  void WatchLoop(const io::LoopStats& stats);

 private:
  void JudgeAffinity(uint64_t now_ns);
  void ReportCrowding(uint64_t now_ns);

  const unsigned shard_;
  const Seat seat_;
  base::Log& log_;
  Affinity affinity_;
  base::CpuWait cpu_wait_;
  bool said_crowded_ = false;
  bool said_buffers_exhausted_ = false;
  bool said_overflow_ = false;
};

}  // namespace martlet::shard
