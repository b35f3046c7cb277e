// When a leader hands over, and to whom.
#pragma once

#include <cstdint>
#include <optional>

#include "jetstream/replication/replica/replica_part.h"
#include "jetstream/shared/notes.h"

namespace martlet::jetstream {

/// Ownership: its replica's.
class Succession : private ReplicaPart {
 public:
  using ReplicaPart::ReplicaPart;

  /// Soon, to the member on that server; 0: to any. Returns false if there is none that could lead.
  bool HandOver(ServerId to);
  /// Suspends the turn for up to a second while the member on that server is online but cannot lead
  /// yet. After an election, the leader has to learn how far each member is.
  void AwaitSuccessor(ServerId server);
  /// Its disk is full, or it is cut off from the account's hub; see Engine::SetCutOff().
  bool IsImpaired(ServerId server) const;
  bool is_wanted() const { return hands_over_to_.has_value(); }
  /// At the end of a turn. It waits for an empty pipeline, so that no entry is in doubt.
  void TryHandOver();
  /// Whether its group is still passing the leadership on, so that the Stream must not begin again.
  bool AwaitsTransfer();
  void OnLeadershipEnded() {
    hands_over_to_.reset();
    rebalance_until_ = 0;
  }

  void OnStop();
  /// After that: whether its vote is still needed, because a member that stays lacks what was
  /// committed by then, and may need a copy.
  bool AwaitsOtherMembers() const;

  /// If it leads and the first peer has started lately, it hands over as soon as that can lead.
  void Rebalance();
  bool rebalances() const;
  /// For that, once the group has its members.
  void ReturnTo(ServerId first_peer);
  /// A later request wants this leader. One that has to go begins again by itself.
  void CancelHandOver();
  /// An operator has chosen the leader, which holds until the first peer starts again.
  void StayPut();

 private:
  /// 0: there is none. It prefers those that are not impaired, and then those that take a transfer.
  MemberId Successor(ServerId wanted) const;
  void LeaveImpaired();
  /// Null if there is none, or it was not heard of.
  const note::Status* FirstPeer() const;

  std::optional<ServerId> hands_over_to_;
  uint64_t committed_at_stop_ = 0;
  uint64_t handed_over_term_ = 0;
  uint64_t leads_not_before_ = 0;
  uint64_t rebalance_from_ = 0;
  uint64_t rebalance_until_ = 0;
  uint64_t stays_for_run_ = 0;  // of the first peer
};

}  // namespace martlet::jetstream
