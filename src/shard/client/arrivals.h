// Follows where the packets of a shard's connections arrive, for steering and busy polling.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "base/timer_wheel.h"
#include "session/shard_context.h"
#include "shard/client/steering.h"
#include "shard/policy/poll_policy.h"

namespace martlet::shard {

/// Asks the kernel about connections from other hosts. On a server that neither steers nor polls it
/// makes no system call.
///
/// Thread:   its shard's.
/// Lifetime: outlives its watches.
class Arrivals {
 public:
  /// Looks at one connection at once and then in each ping interval, because interrupts can be
  /// moved. The connection stays on its shard. Must be destroyed before the socket is closed.
  class Watch {
   public:
    Watch(Arrivals& arrivals, int fd);
    ~Watch();
    Watch(const Watch&) = delete;
    Watch& operator=(const Watch&) = delete;

    void OnInput(uint64_t bytes) {
      if (has_queue_) arrivals_.poll_policy_.OnCardInput(bytes);
    }

   private:
    void Look();
    void SetElsewhere(bool elsewhere);

    Arrivals& arrivals_;
    const int fd_;
    bool has_queue_ = false;
    bool elsewhere_ = false;
    base::Timer timer_ = base::Timer::Bind<&Watch::Look>(this);
  };

  Arrivals(unsigned shard, session::ShardContext& context) : shard_(shard), context_(context) {}

  /// Before the first connection. `steering` is null if connections are placed by load alone.
  void Open(Steering* steering, bool busy_polls) {
    steering_ = steering;
    busy_polls_ = busy_polls;
  }

  /// The best shard for a socket that was just accepted, if there is one.
  std::optional<unsigned> PreferredShard(int fd);
  /// Null if there is nothing to watch.
  std::unique_ptr<Watch> NewWatch(int fd);

  PollPolicy& poll_policy() { return poll_policy_; }

 private:
  void ReportMissingQueue();

  const unsigned shard_;
  session::ShardContext& context_;
  Steering* steering_ = nullptr;
  bool busy_polls_ = false;
  bool said_missing_queue_ = false;
  PollPolicy poll_policy_;
};

}  // namespace martlet::shard
