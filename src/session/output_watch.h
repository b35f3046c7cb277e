// Keeps the output pending for slow readers within the server's budget.
#pragma once

#include <cstdint>
#include <vector>

#include "base/timer_wheel.h"
#include "session/shard_context.h"

namespace martlet::session {

/// Reports this shard's output memory to the other shards, adds up their reports, and closes a
/// client when the OutputBudget is spent and no client on any shard is further behind.
///
/// Clients are closed one at a time: the memory gained is known only once a client's output is
/// freed, since most of it may be shared. Until then its shard keeps reporting the client's
/// backlog, so the other shards wait too.
///
/// Thread: its shard's.
class OutputWatch {
 public:
  explicit OutputWatch(ShardContext& context) : context_(context) {}

  /// Call it at the end of a turn. Apart from one comparison, it runs once per millisecond.
  void Look();

  /// While a socket is full, its shard checks at this interval, even if otherwise idle.
  static constexpr uint64_t kLookMs = 10;

 private:
  // Of a client whose socket has been full for a while.
  struct Behind {
    uint64_t bytes;
    uint64_t client;
  };

  void ReportRoughly(uint64_t held);
  uint64_t WaitingBytes() const;
  void CloseFurthest();
  ClientSession* Furthest();
  void FindThoseBehind();
  void Relax();
  void OnTimer() {}  // exists only to trigger a turn

  ShardContext& context_;
  uint64_t reported_bytes_ = 0;  // to the rough sum
  uint64_t looked_ms_ = 0;
  uint64_t tight_since_ms_ = 0;  // 0: memory is not tight
  uint64_t next_walk_ms_ = 0;
  std::vector<Behind> behind_;  // the furthest one last
  base::Timer timer_ = base::Timer::Bind<&OutputWatch::OnTimer>(this);
};

}  // namespace martlet::session
