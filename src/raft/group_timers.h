// The timers of a member, and how it rests without them.
#pragma once

#include <cstdint>

#include "raft/tuning.h"
#include "raft/types.h"

namespace martlet::raft {

class Group;

/// Ownership: its group's.
class GroupTimers {
 public:
  explicit GroupTimers(Group& group) : group_(group) {}

  /// Whether it needs no ticks at present.
  bool rests() const { return rests_; }
  /// Whether the heartbeats of this leader invite the others to rest.
  bool offers_rest() const { return offers_rest_; }

  void Tick();
  void Wake();
  /// Accepts the offer of a leader.
  void RestWith(MemberId leader);
  /// Wakes those that may rely on this member.
  void RevokeRest();
  /// For good.
  void Stop();
  /// The term or the leader has changed.
  void OnElection();
  /// The server is missed, is back, has restarted, or has sent a kWake that was lost.
  void OnServerEvent(ServerId server, uint64_t silent_ticks);

  // For the node's list of the groups that it ticks.
  bool is_listed() const { return is_listed_; }
  /// Returns true if it leaves the list.
  bool UnlistIfResting() {
    is_listed_ = !rests_;
    return rests_;
  }

 private:
  void TickLeader();
  void TickOther();
  void DrawElectionTicks();
  bool MayOfferRest() const;
  void Rest();

  Group& group_;
  uint64_t election_ticks_ = kElectionTicksMax;
  uint64_t idle_ticks_ = 0;
  MemberId rests_with_ = 0;    // the leader that may rely on this member without hearing of it
  bool offered_rest_ = false;  // the same for the others, if this one leads
  bool offers_rest_ = false;
  bool rests_ = true;
  bool retried_early_ = false;
  bool is_listed_ = false;
};

}  // namespace martlet::raft
