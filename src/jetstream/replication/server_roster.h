// The other servers of a cluster.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "jetstream/engine_context.h"
#include "jetstream/replication/meta/placement.h"
#include "jetstream/shared/notes.h"

namespace martlet::jetstream {

class Cluster;

/// Knows which servers are online, and what each has last told of itself. Every stream shard has
/// one; the first shard keeps those of the others up to date.
///
/// Ownership: its cluster's.
/// Thread:    that of the engine.
class ServerRoster {
 public:
  ServerRoster(Cluster& cluster, EngineContext& engine) : cluster_(cluster), engine_(engine) {}

  bool IsOnline(ServerId server) const;
  /// It is online, and says that its writes fail while its disk is full.
  bool IsOutOfSpace(ServerId server) const;
  bool HasMajority(const std::vector<MemberId>& voters) const;
  /// Whether a route leads to that other server, even a silent one.
  bool IsReachable(ServerId server) const { return reachable_.contains(server); }
  /// Whether one leads to each other server of the meta state.
  bool ReachesAll() const;
  /// Whether one that is reachable is not online, and has not announced a pause.
  bool HasSilentRoute() const;
  /// With this one.
  std::vector<ServerId> Online() const;
  /// Those that a route leads to, also silent ones.
  std::vector<ServerId> Reachable() const;
  /// Those that a route has come up to within the last seconds.
  std::vector<ServerId> Newcomers() const;
  /// Null if it was not heard of.
  const note::Status* StatusOf(ServerId server) const;
  const std::map<ServerId, note::Status>& statuses() const { return statuses_; }
  /// As far as it has told; `group` may be 0.
  bool CanLead(ServerId server, GroupId group) const;
  /// Why that store may not replace the one that is recorded under its name until an operator has
  /// confirmed it, as the end of a sentence. Empty: it may, or there is none.
  std::string WhyUnconfirmed(const note::Status& newcomer) const;
  /// See MayRescueUnasked().
  bool RescuesUnasked(const Assignment& stream) const;
  /// The highest among the other voters that are short, and could lead.
  base::MemoryLevel MemoryLevelOf(GroupId group, const raft::Members& members) const;
  /// Whether a majority needs another voter whose disk is nearly full.
  bool NeedsFullDisk(const raft::Members& members) const;
  /// The others that have said that they hand over, and still have a route.
  std::vector<ServerId> Leaving() const;
  /// Whether one of those has a replica of the stream, and has not been silent for long. After an
  /// upgrade in place it takes the requests that have come meanwhile.
  bool HasLeavingReplica(const Assignment& stream) const;
  /// Whether one of those has gone silent, as in an upgrade.
  bool HasPausedPeer() const;
  Placer MakePlacer() const { return MakePlacer({}); }
  /// If the stream can only be placed with a server that has just begun to hand over, this suspends
  /// the calling turn until that is back from its upgrade, but not beyond kUpgradeMs after its
  /// start.
  void AwaitUpgrades(const Assignment& stream) const;
  /// Placer::Found() with a new group. It may suspend the calling turn.
  ApiError PlaceNew(Assignment& stream) const;

  /// Only the first shard takes it, and shares it.
  void SetReachable(const std::vector<ServerId>& servers);
  void FollowRoutes(const std::vector<ServerId>& servers);
  void OnStatus(ServerId from, note::Status status);
  /// Gives the Raft node the servers that are reachable or in the meta state.
  void UpdateNode();
  void UpdatePaused();
  /// Tells the accounts what they use on other servers.
  void CountRemoteUsage();

 private:
  static constexpr uint64_t kUpgradeMs = 2000;

  Placer MakePlacer(std::set<ServerId> online) const;

  Cluster& cluster_;
  EngineContext& engine_;
  std::map<ServerId, uint64_t> reachable_;  // since when
  std::map<ServerId, note::Status> statuses_;
  uint64_t awaits_upgrades_until_ = 0;
  std::set<ServerId> short_of_memory_;
  std::set<ServerId> short_of_disk_;
  std::set<std::string> remotely_used_;  // accounts
};

}  // namespace martlet::jetstream
