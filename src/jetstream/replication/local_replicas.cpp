#include "jetstream/replication/local_replicas.h"

#include <algorithm>

#include "base/simulator_hooks.h"
#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/strands.h"

namespace martlet::jetstream {

Replica* LocalReplicas::Find(const StreamKey& key) const {
  const auto found = replicas_.find(key);
  return found == replicas_.end() ? nullptr : found->second;
}

std::vector<std::string> LocalReplicas::Accounts() const {
  std::vector<std::string> accounts;
  for (auto at = replicas_.begin(); at != replicas_.end();
       at = replicas_.lower_bound({at->first.account + '\0', {}})) {
    accounts.push_back(at->first.account);
  }
  return accounts;
}

void LocalReplicas::Add(Replica& replica) {
  SIMULATOR_CHECK(!replicas_.contains(replica.key()));
  if (replicas_.insert_or_assign(replica.key(), &replica).second)
    engine_.directory.CatalogOf(replica.key().account).CountReplicas(1);
  const Account* const account = engine_.find_account(replica.key().account);
  if (account == nullptr || !account->is_known())
    engine_.host.WantAccount(replica.key().account, true);
}

void LocalReplicas::Remove(Replica& replica) {
  if (replicas_.erase(replica.key()) > 0)
    engine_.directory.CatalogOf(replica.key().account).CountReplicas(-1);
  leading_.erase(&replica);
  transferring_.erase(replica.key());
  unfit_.erase(replica.group().id());
}

void LocalReplicas::OnLeaderChanged(const Replica& replica) {
  if (replica.group().is_leader() && replica.group().applied().members.voters.size() > 1) {
    elections_won_ += leading_.insert(&replica).second;
  } else {
    leading_.erase(&replica);
  }
  cluster_.WantRetry();
}

void LocalReplicas::OnTransferChanged(Replica& replica) {
  if (replica.transfers() || replica.outgoing.awaits_successor()) {
    transferring_.emplace(replica.key(), &replica);
  } else {
    transferring_.erase(replica.key());
  }
}

void LocalReplicas::PokeTransfers() const {
  for (const auto& [key, replica] : transferring_) replica->Poke();
}

void LocalReplicas::SetFit(GroupId group, bool is_fit) {
  if (is_fit) {
    unfit_.erase(group);
  } else {
    unfit_.insert(group);
  }
}

void LocalReplicas::PokeAll() const {
  for (const auto& [key, replica] : replicas_) replica->Poke();
}

bool LocalReplicas::PokeAccount(const std::string& account) const {
  const auto first = replicas_.lower_bound({account, {}});
  auto at = first;
  for (; at != replicas_.end() && at->first.account == account; ++at) at->second->Poke();
  return at != first;
}

void LocalReplicas::PokeStuck() const {
  if (std::ranges::none_of(leading_, [](const Replica* one) { return one->watch.is_stuck(); }))
    return;
  for (const auto& [key, replica] : replicas_) {
    if (replica->watch.is_stuck()) replica->Poke();
  }
}

void LocalReplicas::Tick() {
  SIMULATOR_CHECK(std::ranges::all_of(replicas_, [&](const auto& one) {
    return transferring_.contains(one.first) ==
           (one.second->transfers() || one.second->outgoing.awaits_successor());
  }));
  small_copies_.Tick();
  large_copies_.Tick();
  constexpr uint64_t kRetryTicks = 10;
  if (!unsynced_.empty() && cluster_.ticks() % kRetryTicks == 0) SyncRemovals();
}

void LocalReplicas::SyncRemovals() {
  engine_.strands->Of({}, kJournalStrand)
      .Post([this, members = std::exchange(unsynced_, {})](Strand&) {
        const bool is_synced = StreamFiles::SyncRemovals(*engine_.disk);
        for (const auto& [group, member] : members)
          is_synced ? cluster_.node().Forget(group, member) : ForgetAfterSync(group, member);
      });
}

void LocalReplicas::Close() {
  small_copies_.Close();
  large_copies_.Close();
  PokeAll();
}

}  // namespace martlet::jetstream
