// The interest that two servers exchange over one route.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include <absl/functional/function_ref.h>

#include <martlet/options.h>

#include "base/timer_wheel.h"
#include "delivery/carried_accounts.h"
#include "proto/route_info.h"
#include "proto/route_parser.h"
#include "session/interest/group_announcer.h"
#include "session/interest/inherited_interest.h"
#include "session/interest/interest_audit.h"
#include "session/interest/peer_interest.h"
#include "session/interest/remote_interest.h"
#include "session/shard_context.h"

namespace martlet::session {

struct RouteRole;

/// Sends local interest from the interest board to the peer, as far as permissions allow, and
/// stores the peer's interest.
///
/// Ownership: owned by its route's session, through which it writes.
/// Thread:    its shard's, always.
/// Source:    docs/internals/spec/route-protocol.md section 4,
/// docs/internals/spec/cluster-behaviour.md section 10;
///            reference updateRemoteRoutePerms, processRemoteSub, processRemoteUnsub.
class RouteInterest final : public GroupAnnouncer {
 public:
  RouteInterest(RouteSession& route, ShardContext& context, subject::RouteKey key);
  RouteInterest(const RouteInterest&) = delete;
  RouteInterest& operator=(const RouteInterest&) = delete;

  /// The route was registered, or its accounts changed: sends all interest to the peer
  /// incrementally.
  void Join(RouteRole& role);
  void JoinAgain();
  /// The route ends.
  void Leave();

  // For the interest board.
  const CarriedAccounts& accounts() const;
  bool Carries(AccountId account) const { return accounts().has(account); }
  /// RS+, or RS- for a weight of 0.
  void Tell(const Announcement& announcement);
  /// LS+ or LS-, with the sum of an origin.
  void TellDownlink(const PeerInterest& sum);
  /// The peer knows everything now.
  void OnToldAll();
  bool told_all() const { return told_all_; }

  // From the peer.
  void OnOperation(const proto::RouteOp& op);
  /// False: it is an INFO of another kind.
  bool TakeCheck(std::string_view info);
  /// False: it is a +OK of another kind.
  bool TakeGroupsLine(std::string_view argument);
  /// Resends interest that the peer's exports used to block: the peer does not recheck it.
  void OnPeerPermissions(proto::SubjectLists exports);

  /// The cluster's permissions are those of the present settings now; they were `before`.
  void OnPermissions(const ClusterOptions& before);
  /// Forgets the peer's interest in an account, which another route carries from now on.
  void Forget(subject::AccountId account);

  /// Filters that the peer wants.
  size_t size() const;
  /// Whether LS- names its origin.
  bool has_unsub_origins() const { return has_unsub_origins_; }

  /// Before Export(), if the next binary does not keep the groups of accounts apart.
  [[gnu::cold]] void PutGroupsTogether();
  [[gnu::cold]] void Export(handover::Writer& out) const;
  /// Instead of Join(). REQUIRES: the route has its peer's name.
  [[gnu::cold]] void Import(handover::Reader& in);
  /// When the board has been imported too.
  [[gnu::cold]] void FinishImport();

 private:
  void WriteLine(const Line& told) override;
  void ForEachTold(absl::FunctionRef<void(const Line&)> each) override;
  void Write(const Announcement& announcement);
  void SetRank();
  void Replay();
  void SendChecks();
  void Compare(const proto::InterestCheck& check, subject::AccountId account);
  void OnCheckTimer();
  void WriteDownlink(const PeerInterest& sum);
  void Remove(const proto::RouteOp& op, subject::AccountId account);
  RemoteInterest& Behind(std::string_view origin);
  void RemoveIf(absl::FunctionRef<bool(const subject::Filter&)> gone);

  RouteSession& route_;
  ShardContext& context_;
  std::unique_ptr<RemoteInterest> wanted_;  // null once the route has ended
  // By the peer's leaf nodes, for each origin that wants anything.
  std::map<std::string, std::unique_ptr<RemoteInterest>, std::less<>> behind_;
  uint32_t rank_ = 0;
  bool has_origins_ = false;
  bool has_unsub_origins_ = false;
  bool has_warned_ = false;
  proto::SubjectLists peer_exports_;
  bool joined_ = false;
  bool checks_ = false;    // the peer takes checks
  bool told_all_ = false;  // to the peer
  InterestAudit audit_;
  base::Timer check_timer_ = base::Timer::Bind<&RouteInterest::OnCheckTimer>(this);
};

}  // namespace martlet::session
