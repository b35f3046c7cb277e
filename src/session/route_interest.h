// What two servers want of each other, as one route tells it.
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
#include "session/interest_audit.h"
#include "session/remote_interest.h"
#include "session/shard_context.h"

namespace martlet::session {

/// Tells the peer what is wanted here, as the interest board says it and permissions allow; and
/// keeps what the peer wants.
///
/// Ownership: of its route's session, through which it writes.
/// Thread:    its shard's, always.
/// Source:    docs/spec/route-protocol.md section 4, docs/spec/cluster-behaviour.md section 10;
///            reference updateRemoteRoutePerms, processRemoteSub, processRemoteUnsub.
class RouteInterest {
 public:
  RouteInterest(RouteSession& route, ShardContext& context, subject::RouteKey key);
  RouteInterest(const RouteInterest&) = delete;
  RouteInterest& operator=(const RouteInterest&) = delete;

  /// The route is registered, or carries other accounts from now on: the peer is told everything,
  /// by and by. `exports` are the peer's.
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
  /// Exports that it did not let pass before are told anew: it does not look at them by itself.
  void OnPeerPermissions(proto::SubjectLists exports);

  /// The cluster's permissions are those of the present settings now; they were `before`.
  void OnPermissions(const ClusterOptions& before);
  /// What the peer has told of an account is forgotten: it is told elsewhere from now on.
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
