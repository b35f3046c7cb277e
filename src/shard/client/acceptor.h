// Accepts connections on any port, and backs off after errors.
#pragma once

#include <cstdint>
#include <functional>
#include <utility>

#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "io/loop.h"

namespace martlet::shard {

/// Keeps one accept in flight on a listening socket. When descriptors or memory run out, it pauses
/// and tries again, twice as long each time up to kPauseMaxMs.
///
/// Ownership:  borrows the socket, the loop and the timers.
/// Thread:     its loop's.
/// Lifetime:   until it is no longer active().
/// Source:     reference acceptConnections.
class Acceptor {
 public:
  static constexpr uint64_t kPauseMaxMs = 1000;

  struct Handlers {
    /// Also called after Stop(), for connections that the kernel had already accepted.
    std::function<void(base::UniqueFd fd)> accepted;
    /// `error` is an errno. The next attempt follows after the pause.
    std::function<void(int error, uint64_t pause_ms)> failed;
    /// The socket is no longer in use.
    std::function<void()> stopped;
  };

  Acceptor(uint64_t first_pause_ms, Handlers handlers)
      : handlers_(std::move(handlers)),
        first_pause_ms_(first_pause_ms),
        pause_ms_(first_pause_ms) {}

  /// Begins, or continues after Suspend().
  void Start(io::Loop& loop, base::TimerWheel& timers, int listen_fd);
  /// For a socket that is about to be shut down: its error is neither reported nor retried.
  void Suspend();
  /// Calls `stopped`, at once or when the accept in flight has ended.
  void Stop();
  bool active() const { return fd_ >= 0 || accept_.in_flight(); }

 private:
  void Accept();
  void OnAccept(const io::Completion& done);

  const Handlers handlers_;
  const uint64_t first_pause_ms_;
  uint64_t pause_ms_;
  io::Loop* loop_ = nullptr;
  base::TimerWheel* timers_ = nullptr;
  int fd_ = -1;  // -1: suspended or stopped
  io::Operation accept_ = io::Operation::Bind<&Acceptor::OnAccept>(this);
  base::Timer retry_ = base::Timer::Bind<&Acceptor::Accept>(this);
};

}  // namespace martlet::shard
