// An election that does not wait for a timeout.
#pragma once

#include <cstdint>

#include "raft/core.h"
#include "raft/types.h"

namespace martlet::raft {

class Group;

/// Begins when the connection to the leader's server closes. It is an ordinary pre-vote, which
/// members that still have their leader ignore, so a broken link deposes nobody.
///
/// All followers of a crashed leader begin together, and would split their votes. So a member gives
/// way to one with a later log or, for equal logs, a higher rank, and asks any other one again.
///
/// Ownership: its group's.
/// Bound:     kMissedTicks, after which the timers decide as usual.
class EarlyElection {
 public:
  explicit EarlyElection(Group& group) : group_(group) {}

  void OnDisconnected(ServerId server);
  void OnConnected(ServerId server) {
    if (server == lost_) lost_ = 0;
  }
  /// Returns whether raft-rs should answer it.
  bool OnPreVote(const PlainMessage& request);
  /// Asks for votes once its entries are durable.
  void Continue();

 private:
  bool is_active() const;
  void ForgetLeader();

  Group& group_;
  ServerId lost_ = 0;  // 0: it is connected again
  uint64_t term_ = 0;
  uint64_t until_ = 0;  // in ticks
  bool wants_campaign_ = false;
  bool gives_way_ = false;
};

}  // namespace martlet::raft
