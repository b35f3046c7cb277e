#include "jetstream/replication/server_roster.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/replica/replica.h"
#include "jetstream/replication/store_replacement.h"

namespace martlet::jetstream {

bool ServerRoster::IsOnline(ServerId server) const {
  constexpr uint64_t kSilentMs = 1000;
  return server == cluster_.self() || (cluster_.is_started() && reachable_.contains(server) &&
                                       cluster_.node().SilentMs(server) < kSilentMs);
}

bool ServerRoster::IsOutOfSpace(ServerId server) const {
  // A nearly full disk still takes writes. A server hands over once they fail.
  const note::Status* const status = StatusOf(server);
  return status != nullptr && IsOnline(server) && status->disk_is_full && status->hands_over;
}

bool ServerRoster::HasMajority(const std::vector<MemberId>& voters) const {
  const auto is_online = [this](MemberId id) { return IsOnline(raft::ServerOf(id)); };
  return 2 * std::ranges::count_if(voters, is_online) > std::ssize(voters);
}

bool ServerRoster::ReachesAll() const {
  return std::ranges::all_of(cluster_.state().servers(), [this](const auto& one) {
    return one.second.removed_ns != 0 || one.first == cluster_.self() || IsReachable(one.first);
  });
}

bool ServerRoster::HasSilentRoute() const {
  return cluster_.is_started() && std::ranges::any_of(reachable_, [this](const auto& one) {
           const note::Status* const status = StatusOf(one.first);
           return !IsOnline(one.first) && (status == nullptr || !status->hands_over);
         });
}

std::vector<ServerId> ServerRoster::Online() const {
  std::vector<ServerId> servers = {cluster_.self()};
  for (const auto& [id, since] : reachable_) {
    if (IsOnline(id)) servers.push_back(id);
  }
  return servers;
}

std::vector<ServerId> ServerRoster::Reachable() const {
  std::vector<ServerId> servers;
  servers.reserve(reachable_.size());
  for (const auto& [id, since] : reachable_) servers.push_back(id);
  return servers;
}

std::vector<ServerId> ServerRoster::Newcomers() const {
  constexpr uint64_t kNewMs = 3000;
  std::vector<ServerId> servers;
  for (const auto& [id, since] : reachable_) {
    if (engine_.timers.now() < since + kNewMs) servers.push_back(id);
  }
  return servers;
}

const note::Status* ServerRoster::StatusOf(ServerId server) const {
  const auto found = statuses_.find(server);
  return found == statuses_.end() ? nullptr : &found->second;
}

bool ServerRoster::CanLead(ServerId server, GroupId group) const {
  const note::Status* const status = StatusOf(server);
  return status != nullptr && IsOnline(server) && !status->hands_over &&
         !std::ranges::binary_search(status->unfit, group);
}

std::vector<ServerId> ServerRoster::Leaving() const {
  std::vector<ServerId> servers;
  for (const auto& [id, status] : statuses_) {
    if (status.hands_over && reachable_.contains(id)) servers.push_back(id);
  }
  return servers;
}

bool ServerRoster::HasLeavingReplica(const Assignment& stream) const {
  constexpr uint64_t kPauseMs = 3000;  // after that it may as well be frozen
  return cluster_.is_started() && std::ranges::any_of(Leaving(), [&](ServerId id) {
           return stream.On(id) != nullptr && cluster_.node().SilentMs(id) < kPauseMs;
         });
}

bool ServerRoster::HasPausedPeer() const {
  return std::ranges::any_of(Leaving(), [this](ServerId id) { return !IsOnline(id); });
}

void ServerRoster::AwaitUpgrades(const Assignment& stream) const {
  const auto fits = [&](const std::vector<ServerId>& returned) {
    Assignment trial = stream;
    return !MakePlacer({returned.begin(), returned.end()}).Place(trial);
  };
  if (const uint64_t now = engine_.timers.now(); now < awaits_upgrades_until_)
    engine_.Await(awaits_upgrades_until_ - now, [&] { return fits({}) || !fits(Leaving()); });
}

// A server that has just died still seems online. A stream that needs all its replicas would be
// offline from its start, so their servers must answer first.
ApiError ServerRoster::PlaceNew(Assignment& stream) const {
  for (size_t tries = 0; tries <= cluster_.state().servers().size(); ++tries) {
    AwaitUpgrades(stream);
    Assignment placed = stream;
    if (ApiError error = MakePlacer().Found(placed, cluster_.meta_leader().NewGroupId()))
      return error;
    std::vector<ServerId> needed;
    if (placed.peers.size() <= 2) needed = placed.Servers();
    std::erase(needed, cluster_.self());
    cluster_.questions().Ping(needed);
    if (!std::ranges::all_of(needed, [this](ServerId id) { return IsOnline(id); })) continue;
    stream = std::move(placed);
    return {};
  }
  return NoCluster();
}

Placer ServerRoster::MakePlacer(std::set<ServerId> online) const {
  const Settings& settings = engine_.settings;
  std::map<ServerId, Placer::Used> used;
  for (const ServerId id : Online()) {
    if (CanLead(id, 0)) online.insert(id);
    if (const note::Status* const status = StatusOf(id)) {
      used[id] = {status->used_memory_bytes, status->used_store_bytes, status->disk_is_full};
    }
  }
  return {cluster_.state(),
          {settings.cluster_name, settings.options.unique_tag, settings.options.max_ha_assets},
          std::move(online),
          std::move(used)};
}

void ServerRoster::SetReachable(const std::vector<ServerId>& servers) {
  if (!cluster_.team().is_first()) return;
  FollowRoutes(servers);
  cluster_.team().Share([servers](Cluster& other) { other.servers().FollowRoutes(servers); });
}

void ServerRoster::FollowRoutes(const std::vector<ServerId>& servers) {
  std::map<ServerId, uint64_t> reachable;
  for (const ServerId server : servers) {
    const auto known = reachable_.find(server);
    reachable[server] = known != reachable_.end() ? known->second : engine_.timers.now();
    if (known == reachable_.end() && server != cluster_.self() && cluster_.is_started())
      cluster_.node().OnConnected(server);
  }
  reachable.erase(cluster_.self());
  // It may come back with another number of shards.
  for (const auto& [id, since] : std::exchange(reachable_, std::move(reachable))) {
    if (!cluster_.is_started() || reachable_.contains(id)) continue;
    cluster_.node().SetPaired(id, false);
    if (!engine_.closes) cluster_.node().OnDisconnected(id);
    for (const auto& [key, replica] : cluster_.replicas().all()) replica->pulls.OnUnreachable(id);
  }
  std::erase_if(statuses_, [&](const auto& one) {
    return one.first != cluster_.self() && !reachable_.contains(one.first) &&
           cluster_.state().FindServer(one.first) == nullptr;
  });
  if (cluster_.is_started()) UpdateNode();
  if (cluster_.stops()) cluster_.replicas().PokeAll();
  engine_.awaiting.WakeAll();
}

void ServerRoster::OnStatus(ServerId from, note::Status status) {
  const bool has_route = from == cluster_.self() || IsReachable(from);
  if (status.server.id() != from || !has_route) return;
  if (cluster_.team().is_first() && cluster_.team().has_others()) {
    const auto shared = std::make_shared<const note::Status>(status);
    cluster_.team().Share(
        [from, shared](Cluster& other) { other.servers().OnStatus(from, *shared); });
  }
  const bool is_paired = status.stream_shards == engine_.directory.shards();
  cluster_.node().SetPaired(from, is_paired);
  if (from != cluster_.self())
    engine_.host.SetConnected(from, cluster_.team().is_first() || is_paired);
  const auto [place, is_new] = statuses_.try_emplace(from);
  const note::Status before = std::exchange(place->second, std::move(status));
  const note::Status& now = place->second;
  // After an upgrade in place it needs this server's status, to serve and to send its receipts.
  if (now.uptime_ms < before.uptime_ms) {
    cluster_.status().MarkOutdated();
    engine_.host.WantWork();
  }
  if (from != cluster_.self() && now.hands_over != before.hands_over) {
    UpdatePaused();
    if (now.hands_over) awaits_upgrades_until_ = engine_.timers.now() + kUpgradeMs;
    engine_.awaiting.WakeAll();
  }
  short_of_memory_.erase(from);
  if (from != cluster_.self() && now.memory_level >= base::MemoryLevel::kShort)
    short_of_memory_.insert(from);
  short_of_disk_.erase(from);
  if (from != cluster_.self() && now.disk_is_full) short_of_disk_.insert(from);
  if (cluster_.team().is_first()) cluster_.meta().OnGroupSeen(now.meta_group);
  cluster_.rejoin().Update();
  if (cluster_.stops() && now.hands_over && !before.hands_over) cluster_.replicas().PokeAll();
  if (from == cluster_.self() &&
      (before.cut_off != now.cut_off || before.disk_is_full != now.disk_is_full)) {
    for (const auto& [key, replica] : cluster_.replicas().all()) {
      if (replica->leads() && (now.disk_is_full || now.IsCutOff(key.account))) replica->Poke();
    }
  }
  if (!is_new && before.server == now.server && before.has_unregistered == now.has_unregistered)
    return;
  cluster_.WantMetaWork();
  if (from == cluster_.self() || before.server.run == now.server.run) return;
  cluster_.status().MarkOutdated();
  engine_.host.WantWork();
  for (const auto& [key, replica] : cluster_.replicas().all()) replica->succession.Rebalance();
}

std::string ServerRoster::WhyUnconfirmed(const note::Status& newcomer) const {
  const MetaState& state = cluster_.state();
  if (!LacksConfirmation(newcomer, engine_.settings.options.confirm_stores)) return {};
  const ServerRecord* const predecessor = FindPredecessor(state, newcomer.server);
  if (predecessor == nullptr) return {};
  const std::vector<ServerId> online = Online();
  if (const Assignment* const stream = FindStreamThatNeeds(state, predecessor->id(), online))
    return "stream '" + stream->key.Label() + "' may have messages only there";
  int64_t lead = 0;  // of the recorded stores that are online over the others
  for (const auto& [id, server] : state.servers()) {
    if (server.removed_ns == 0) lead += IsOnline(id) ? 1 : -1;
  }
  return lead > 0 ? "" : "too few of the recorded stores are online to confirm this one";
}

bool ServerRoster::RescuesUnasked(const Assignment& stream) const {
  std::vector<const note::Status*> peers;
  for (const ServerId id : stream.Servers()) {
    if (const note::Status* const status = StatusOf(id)) peers.push_back(status);
  }
  return MayRescueUnasked(stream, peers, engine_.settings.options.confirm_stores);
}

base::MemoryLevel ServerRoster::MemoryLevelOf(GroupId group, const raft::Members& members) const {
  base::MemoryLevel level = base::MemoryLevel::kEnough;
  for (const ServerId id : short_of_memory_) {
    const note::Status* const status = StatusOf(id);
    if (status != nullptr && CanLead(id, group) &&
        std::ranges::count(members.voters, id, raft::ServerOf) > 0)
      level = std::max(level, status->memory_level);
  }
  return level;
}

bool ServerRoster::NeedsFullDisk(const raft::Members& members) const {
  if (short_of_disk_.empty()) return false;
  size_t full = 0;
  size_t with_room = 0;
  for (const MemberId id : members.voters) {
    const ServerId server = raft::ServerOf(id);
    if (IsOnline(server)) ++(short_of_disk_.contains(server) ? full : with_room);
  }
  return full > 0 && 2 * with_room <= members.voters.size();
}

void ServerRoster::UpdatePaused() {
  std::vector<ServerId> servers = Leaving();
  if (cluster_.hands_over()) servers.push_back(cluster_.self());
  cluster_.node().SetPaused(std::move(servers));
}

void ServerRoster::UpdateNode() {
  UpdatePaused();
  std::set<ServerId> servers;
  for (const auto& [id, since] : reachable_) servers.insert(id);
  for (const auto& [id, server] : cluster_.state().servers()) servers.insert(id);
  servers.erase(cluster_.self());
  cluster_.node().SetServers({servers.begin(), servers.end()});
  cluster_.status().MarkOutdated();
  cluster_.raft().WantFlush();
}

void ServerRoster::CountRemoteUsage() {
  std::map<std::string, note::AccountUsage> sums;
  for (const std::string& account : std::exchange(remotely_used_, {})) sums[account];
  for (const auto& [id, status] : statuses_) {
    if (!IsOnline(id)) continue;
    for (const note::AccountUsage& usage : status.usage) {
      if (engine_.find_account(usage.account) == nullptr) continue;
      sums[usage.account].Add(usage);
      remotely_used_.insert(usage.account);
    }
  }
  for (const auto& [account, sum] : sums) {
    RemoteUsage usage = {.all = {sum.memory, sum.store}, .tiers = {}};
    for (size_t i = 0; i < sum.tiers.size(); ++i)
      usage.tiers[i] = {sum.tiers[i].memory, sum.tiers[i].store};
    engine_.find_account(account)->set_remote_usage(usage);
  }
}

}  // namespace martlet::jetstream
