// Announces the interest of this cluster to the inbound gateways of one shard.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/timer_wheel.h"
#include "session/gateway/cluster_interest.h"
#include "session/interest/index_walk.h"
#include "session/interest/peer_interest.h"

namespace martlet::session {

class GatewayAnnouncer;

/// Keeps a ClusterInterest while the shard has inbound links. The first one costs a walk through
/// the index, in pieces between turns.
///
/// Thread: its shard's.
/// Source: docs/internals/spec/leafnodes.md section 2.2.
class GatewayBoard {
 public:
  GatewayBoard(ShardContext& context, std::atomic<uint64_t>& listeners);

  void Join(GatewayAnnouncer& link);
  void Leave(GatewayAnnouncer& link);
  /// REQUIRES: a link has joined.
  const ClusterInterest& interest() const { return *interest_; }
  /// Whether it is one of the filters that lead other clusters to this one's JetStream.
  bool IsOwnDomain(std::string_view filter) const;

  /// The weight of a filter of this server's clients.
  void OnLocal(const subject::Filter& filter, uint32_t weight);
  void OnPeerInterest(const PeerInterest& interest);

  bool busy() const { return walk_.is_active() || telling_ || !dissolving_.empty(); }
  void Continue();

  // For an upgrade. The walk compares what the links were told with the index.
  void Export(handover::Writer& out) const;
  /// Before the links.
  void Import(handover::Reader& in);
  /// Instead of Join(). Nothing happens before FinishImport().
  void Inherit(GatewayAnnouncer& link);
  /// REQUIRES: as for LocalInterest::FinishImport().
  void FinishImport();

 private:
  static constexpr size_t kPieceFilters = IndexWalk::kPieceFilters;

  void Set(uint64_t holder, const ClusterInterest::Wanted& wanted, bool on);
  void ContinueWalk();
  void ContinueTelling();
  void OnBlockedTimer() { telling_ = interest_ != nullptr; }

  ShardContext& context_;
  std::atomic<uint64_t>& listeners_;
  std::vector<std::string> domain_filters_;
  std::unique_ptr<ClusterInterest> interest_;  // null: the shard has no inbound link
  std::vector<std::unique_ptr<ClusterInterest>> dissolving_;
  bool has_inherited_ = false;
  bool telling_ = false;
  IndexWalk walk_;
  base::Timer blocked_timer_ = base::Timer::Bind<&GatewayBoard::OnBlockedTimer>(this);
};

}  // namespace martlet::session
