// Looks up the names of other servers, and connects to them.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <absl/container/flat_hash_map.h>

#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "cluster/events.h"
#include "control/jobs/worker.h"
#include "io/loop.h"

namespace martlet::control {

/// Performs the actions Resolve, Connect and Abandon, for routes and for remotes.
///
/// Ownership:  owns the pending attempts; borrows the control shard's loop and timers.
/// Thread:     the control shard's; names are looked up on others.
/// Lifetime:   after Stop() until closed(). It calls no handler after Stop().
/// Bound:      the attempts that its owner has open.
class Connector {
 public:
  struct Handlers {
    std::function<void(const cluster::Resolved& answer)> resolved;
    std::function<void(const cluster::Connect& action, base::UniqueFd fd)> connected;
    /// Called from Connect() if it fails at once.
    std::function<void(const cluster::DialFailed& failure)> failed;
  };

  /// At most `lookups_max` names are looked up at a time.
  Connector(io::Loop& loop, base::TimerWheel& timers, size_t lookups_max, Handlers handlers);
  ~Connector();

  void Resolve(cluster::Resolve action);
  void Connect(const cluster::Connect& action);
  void Abandon(cluster::DialId dial);
  void Stop();
  bool closed() const { return !answers_.in_flight() && dials_.empty(); }
  /// Frees the attempts that have ended. Call it at the end of a turn.
  void Reap();

 private:
  // One attempt to connect.
  class Dial;

  void OnAnswers(const io::Completion& done);
  void OnConnected(Dial& dial);
  void OnDialFailed(Dial& dial, const std::string& error);

  io::Loop& loop_;
  base::TimerWheel& timers_;
  const Handlers handlers_;
  Worker<cluster::Resolve, cluster::Resolved> resolver_;
  absl::flat_hash_map<cluster::DialId, std::unique_ptr<Dial>> dials_;
  std::vector<cluster::DialId> gone_;
  bool polls_ = false;  // from the first look-up on
  bool stopping_ = false;
  io::Operation answers_ = io::Operation::Bind<&Connector::OnAnswers>(this);
};

}  // namespace martlet::control
