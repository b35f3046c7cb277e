// The replicas of one stream shard.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "jetstream/engine_context.h"
#include "jetstream/replication/members/copy_slots.h"
#include "jetstream/shared/meta_state.h"

namespace martlet::jetstream {

class Cluster;
class Replica;

/// Knows which replicas there are, which of them lead, and which cannot. It owns none.
///
/// Ownership: its cluster's.
/// Thread:    that of the engine.
class LocalReplicas {
 public:
  LocalReplicas(Cluster& cluster, EngineContext& engine) : cluster_(cluster), engine_(engine) {}

  const std::map<StreamKey, Replica*>& all() const { return replicas_; }
  Replica* Find(const StreamKey& key) const;
  /// Those with replicas; sorted.
  std::vector<std::string> Accounts() const;
  /// Of groups with other voters.
  bool leads_any() const { return !leading_.empty(); }
  bool has_transfers() const { return !transferring_.empty(); }
  /// Of groups with other voters, since the start.
  uint64_t elections_won() const { return elections_won_; }
  const std::set<GroupId>& unfit() const { return unfit_; }
  /// A small copy takes one piece of CopyPace::kSmallBytes.
  CopySlots& copy_slots(bool large) { return large ? large_copies_ : small_copies_; }

  void Add(Replica& replica);
  void Remove(Replica& replica);
  /// A power cut could bring back the files of this member, which must then find its votes and
  /// entries. So its log stays until their removal is synced.
  void ForgetAfterSync(GroupId group, MemberId member) { unsynced_.emplace_back(group, member); }
  void OnLeaderChanged(const Replica& replica);
  /// A transfer to or from it has begun or ended.
  void OnTransferChanged(Replica& replica);
  void SetFit(GroupId group, bool is_fit);

  void PokeAll() const;
  /// False: the account has none.
  bool PokeAccount(const std::string& account) const;
  /// Those whose change of members is stuck. Nothing else wakes them.
  void PokeStuck() const;
  void PokeTransfers() const;
  void Tick();
  /// Ends all waits.
  void Close();

 private:
  void SyncRemovals();

  Cluster& cluster_;
  EngineContext& engine_;
  std::map<StreamKey, Replica*> replicas_;
  std::set<const Replica*> leading_;
  std::map<StreamKey, Replica*> transferring_;
  std::set<GroupId> unfit_;
  std::vector<std::pair<GroupId, MemberId>> unsynced_;
  uint64_t elections_won_ = 0;
  CopySlots small_copies_{128};
  CopySlots large_copies_{4};
};

}  // namespace martlet::jetstream
