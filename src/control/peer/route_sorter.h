// Tells the connections of stream shards from routes, which come to the same port.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include "base/timer_wheel.h"
#include "base/unique_fd.h"

namespace martlet::control {

/// Waits for the first byte of a connection, which all servers send at once.
///
/// Bound: kWaitingMax connections for kWaitMs; then they count as routes.
class RouteSorter {
 public:
  static constexpr size_t kWaitingMax = 256;
  static constexpr uint64_t kWaitMs = 500;

  struct Handlers {
    std::function<void(base::UniqueFd fd)> route;
    /// Its first byte is read: see proto/raft_connection.h.
    std::function<void(base::UniqueFd fd, unsigned stream_shard)> raft;
  };

  RouteSorter(base::TimerWheel& timers, Handlers handlers)
      : timers_(timers), handlers_(std::move(handlers)) {}

  void Add(base::UniqueFd fd);
  /// Closes those that wait.
  void Clear() { waiting_.clear(); }

 private:
  struct Waiting {
    base::UniqueFd fd;
    uint64_t until_ms = 0;
  };

  void Sort(Waiting connection);
  void OnTimer();

  base::TimerWheel& timers_;
  const Handlers handlers_;
  std::vector<Waiting> waiting_;
  base::Timer timer_ = base::Timer::Bind<&RouteSorter::OnTimer>(this);
};

}  // namespace martlet::control
