// The interest that two servers exchange over one route.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include <martlet/options.h>

#include "base/timer_wheel.h"
#include "delivery/carried_accounts.h"
#include "proto/route_info.h"
#include "proto/route_parser.h"
#include "session/interest/interest_audit.h"
#include "session/interest/remote_interest.h"
#include "session/shard_context.h"

namespace martlet::session {

/// Sends local interest from the interest board to the peer, as far as permissions allow, and
/// stores the peer's interest.
///
/// Ownership: owned by its route's session, through which it writes.
/// Thread:    its shard's, always.
/// Source:    docs/internals/spec/route-protocol.md section 4,
/// docs/internals/spec/cluster-behaviour.md section 10;
///            reference updateRemoteRoutePerms, processRemoteSub, processRemoteUnsub.
class RouteInterest {
 public:
  RouteInterest(RouteSession& route, ShardContext& context, subject::RouteKey key);
  RouteInterest(const RouteInterest&) = delete;
  RouteInterest& operator=(const RouteInterest&) = delete;

  /// The route was registered, or its accounts changed: sends all interest to the peer
  /// incrementally. `exports` are the peer's.
  void Join(proto::SubjectLists exports, bool checks);
  void JoinAgain();
  /// The route ends.
  void Leave();

  // For the interest board.
  const CarriedAccounts& accounts() const;
  bool Carries(AccountId account) const { return accounts().has(account); }
  /// RS+, or RS- for a weight of 0.
  void Tell(const subject::Filter& filter, uint32_t weight);
  /// The peer knows everything now.
  void OnToldAll();
  bool told_all() const { return told_all_; }

  // From the peer.
  void OnOperation(const proto::RouteOp& op);
  /// False: it is an INFO of another kind.
  bool TakeCheck(std::string_view info);
  /// Resends interest that the peer's exports used to block: the peer does not recheck it.
  void OnPeerPermissions(proto::SubjectLists exports);

  /// The cluster's permissions are those of the present settings now; they were `before`.
  void OnPermissions(const ClusterOptions& before);
  /// Forgets the peer's interest in an account, which another route carries from now on.
  void Forget(subject::AccountId account);

  /// Filters that the peer wants.
  size_t size() const { return wanted_->size(); }

 private:
  void Write(const subject::Filter& filter, uint32_t weight);
  void Replay();
  void SendChecks();
  void Compare(const proto::InterestCheck& check, subject::AccountId account);
  void OnCheckTimer();
  void CountForgotten(size_t filters);

  RouteSession& route_;
  ShardContext& context_;
  std::unique_ptr<RemoteInterest> wanted_;  // null once the route has ended
  proto::SubjectLists peer_exports_;
  bool joined_ = false;
  bool checks_ = false;    // the peer takes checks
  bool told_all_ = false;  // to the peer
  InterestAudit audit_;
  base::Timer check_timer_ = base::Timer::Bind<&RouteInterest::OnCheckTimer>(this);
};

}  // namespace martlet::session
