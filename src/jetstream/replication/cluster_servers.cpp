// The other servers of a cluster, and the notes that pass between them.
#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "jetstream/account.h"
#include "jetstream/replication/cluster.h"
#include "jetstream/replication/cluster_info.h"
#include "jetstream/replication/former_followers.h"
#include "jetstream/replication/replica.h"
#include "jetstream/strands.h"

namespace martlet::jetstream {

// The shard that takes a note.
struct Cluster::Destination {
  unsigned operator()(const note::Request& request) const {
    return cluster.router_.ShardOf(request);
  }
  unsigned operator()(const note::CopyRequest& request) const {
    return request.key.name.empty() ? 0 : cluster.ShardOf(request.key);
  }
  unsigned operator()(const note::Copy& copy) const { return cluster.ShardOf(copy.key); }
  unsigned operator()(const note::Fetch& fetch) const { return cluster.ShardOf(fetch.origin); }
  unsigned operator()(const note::Fetched& one) const { return cluster.ShardOf(one.follower); }
  template <class OfServer>
  unsigned operator()(const OfServer& /*note*/) const {
    return 0;
  }

  const Cluster& cluster;
};

struct Cluster::Dispatcher {
  void operator()(note::Status& status) const { cluster.OnStatus(from, std::move(status)); }
  void operator()(note::Members& report) const {
    cluster.meta_leader().Add(from, std::move(report));
  }
  void operator()(note::Lost& report) const { cluster.meta_leader().Add(from, std::move(report)); }
  void operator()(note::Register& report) const {
    cluster.meta_leader().Add(from, std::move(report));
  }
  void operator()(note::Request& request) const { cluster.router_.OnRequest(std::move(request)); }
  void operator()(note::Question& one) const {
    cluster.questions().OnQuestion(from, std::move(one));
  }
  void operator()(note::Answer& one) const { cluster.questions().OnAnswer(from, std::move(one)); }
  void operator()(const note::CopyRequest& request) const {
    if (request.key.name.empty()) return cluster.meta().OnCopyRequest(from, request);
    if (Replica* const replica = cluster.Find(request.key))
      replica->sender.OnRequest(from, request);
  }
  void operator()(note::Copy& copy) const {
    if (Replica* const replica = cluster.Find(copy.key)) replica->receiver.OnCopy(std::move(copy));
  }
  void operator()(note::MetaCopy& copy) const {
    cluster.meta().OnCopy(std::move(copy));
    cluster.WantMetaWork();
  }
  void operator()(note::Fetch& fetch) const {
    if (!fetch.ends && IsFormerFollower(cluster.state(), cluster.engine_.settings, fetch.origin,
                                        fetch.request.follower)) {
      return;
    }
    fetch.request.server = from;
    fetch.request.filter = store::SubjectFilter(std::move(fetch.filters));
    PostTo(fetch.origin, [ends = fetch.ends, request = std::move(fetch.request)](Strand& origin) {
      if (origin.stream == nullptr) return;
      ends ? origin.followers().Remove(request.follower, request.feed, request.consumer)
           : origin.followers().Add(request);
    });
  }
  void operator()(note::Fetched& fetched) const {
    PostTo(fetched.follower, [reply = std::move(fetched.reply)](Strand& follower) mutable {
      if (follower.stream != nullptr) follower.stream->sources().OnFetched(std::move(reply));
    });
  }

  // Only if the stream runs here. Senders repeat their notes, also while its disk hangs.
  void PostTo(const StreamKey& key, std::function<void(Strand&)> call) const {
    const Account* const account = cluster.engine_.find_account(key.account);
    if (account == nullptr || account->Find(key.name) == nullptr) return;
    Strand& strand = cluster.engine_.strands->Of(key.account, key.name);
    if (strand.posted_calls() < Strand::kCallsMax) strand.Post(std::move(call));
  }

  Cluster& cluster;
  ServerId from;
};

void Cluster::OnNote(ServerId from, std::string_view bytes) {
  std::optional<Note> note = ReadNote(bytes);
  if (note) {
    Dispatch(from, *std::move(note));
  } else {
    ++malformed_notes_;
  }
}

void Cluster::Dispatch(ServerId from, Note note) {
  const unsigned shard = team_.has_others() ? std::visit(Destination{*this}, note) : 0;
  if (shard == engine_.shard) return std::visit(Dispatcher{*this, from}, note);
  // Nobody repeats a request, and the router bounds what it keeps.
  if (team_.IsBehind(shard) && !std::holds_alternative<note::Request>(note)) return;
  team_.Post(shard, [from, note = std::move(note)](Cluster& owner) mutable {
    std::visit(Dispatcher{owner, from}, note);
  });
}

void Cluster::DispatchOwnNotes() {
  for (Note& note : std::exchange(own_notes_, {})) Dispatch(self(), std::move(note));
}

void Cluster::Send(ServerId to, Note note) {
  if (!is_started_ || to == 0) return;
  if (to != self()) return node_->SendNote(to, WriteNote(note));
  own_notes_.push_back(std::move(note));
  engine_.host.WantWork();
}

void Cluster::SendToMetaLeader(Note note) { Send(meta_view().leader, std::move(note)); }

void Cluster::SendFetch(note::Fetch fetch) {
  fetch.filters = fetch.request.filter.filters();
  const Account* const account = engine_.find_account(fetch.origin.account);
  if (account != nullptr && account->Find(fetch.origin.name) != nullptr) {
    return Send(self(), std::move(fetch));
  }
  const auto assignment = state().Find(fetch.origin);
  if (assignment == nullptr) return;
  for (const ServerId server : assignment->Servers()) Send(server, fetch);
}

void Cluster::SetServers(const std::vector<ServerId>& servers) {
  if (!team_.is_first()) return;
  FollowServers(servers);
  team_.Share([servers](Cluster& other) { other.FollowServers(servers); });
}

void Cluster::FollowServers(const std::vector<ServerId>& servers) {
  std::map<ServerId, uint64_t> reachable;
  for (const ServerId server : servers) {
    const auto known = reachable_.find(server);
    reachable[server] = known != reachable_.end() ? known->second : engine_.timers.now();
  }
  reachable.erase(self());
  // It may come back with another number of shards.
  for (const auto& [id, since] : std::exchange(reachable_, std::move(reachable))) {
    if (is_started_ && !reachable_.contains(id)) node_->SetPaired(id, false);
  }
  std::erase_if(statuses_, [&](const auto& one) {
    return one.first != self() && !reachable_.contains(one.first) &&
           state().FindServer(one.first) == nullptr;
  });
  if (is_started_) UpdateServers();
  engine_.awaiting.WakeAll();
}

void Cluster::UpdateServers() {
  std::set<ServerId> servers;
  for (const auto& [id, since] : reachable_) servers.insert(id);
  for (const auto& [id, server] : state().servers()) servers.insert(id);
  servers.erase(self());
  node_->SetServers({servers.begin(), servers.end()});
  status_is_outdated_ = true;
  WantFlush();
}

bool Cluster::IsOnline(ServerId server) const {
  constexpr uint64_t kSilentMs = 1000;
  return server == self() ||
         (is_started_ && reachable_.contains(server) && node_->SilentMs(server) < kSilentMs);
}

uint64_t Cluster::TickMs() const {
  uint64_t tick_ms = pace_.wanted_ms();
  for (const auto& [id, status] : statuses_) {
    if (IsOnline(id) && (id != self() || team_.has_others()))
      tick_ms = std::max(tick_ms, status.tick_ms);
  }
  return TickPace::Bounded(tick_ms);
}

std::vector<ServerId> Cluster::OnlineServers() const {
  std::vector<ServerId> servers = {self()};
  for (const auto& [id, since] : reachable_) {
    if (IsOnline(id)) servers.push_back(id);
  }
  return servers;
}

std::vector<ServerId> Cluster::Newcomers() const {
  constexpr uint64_t kNewMs = 3000;
  std::vector<ServerId> servers;
  for (const auto& [id, since] : reachable_) {
    if (engine_.timers.now() < since + kNewMs) servers.push_back(id);
  }
  return servers;
}

const note::Status* Cluster::StatusOf(ServerId server) const {
  const auto found = statuses_.find(server);
  return found == statuses_.end() ? nullptr : &found->second;
}

bool Cluster::CanLead(ServerId server, GroupId group) const {
  const note::Status* const status = StatusOf(server);
  return status != nullptr && IsOnline(server) && !status->hands_over &&
         !std::ranges::binary_search(status->unfit, group);
}

Placer Cluster::MakePlacer() const {
  const Settings& settings = engine_.settings;
  std::set<ServerId> online;
  std::map<ServerId, Placer::Used> used;
  for (const ServerId id : OnlineServers()) {
    if (CanLead(id, 0)) online.insert(id);
    if (const note::Status* const status = StatusOf(id)) {
      used[id] = {status->used_memory_bytes, status->used_store_bytes, status->disk_is_full};
    }
  }
  return {state_,
          {settings.cluster_name, settings.options.unique_tag, settings.options.max_ha_assets},
          std::move(online),
          std::move(used)};
}

note::AccountUsage Cluster::OwnUsage(const std::string& account) const {
  const Account* const known = engine_.find_account(account);
  if (known == nullptr) return {account};
  return note::AccountUsage::Of(account, known->catalog(), known->tiers() != nullptr);
}

void Cluster::SendStatus() {
  const Settings& settings = engine_.settings;
  ShardStatus all = ServerStatus();
  note::Status status = {
      .server = {.member = meta().group().self(),
                 .run = run_,
                 .name = settings.server_name,
                 .tags = settings.server_tags,
                 .max_memory_bytes = settings.options.max_memory_bytes,
                 .max_store_bytes = settings.options.max_store_bytes},
      .meta_group = meta().group().id(),
      .meta_revision = state().revision(),
      .uptime_ms = uptime_ms(),
      .hands_over = all.hands_over || all.disk_hangs || !all.disk_failure.empty(),
      .has_unregistered = all.has_unregistered,
      .unfit = std::move(all.unfit),
      .tick_ms = all.tick_ms,
      .cut_off = engine_.cut_off,
      .used_memory_bytes = engine_.directory.totals().memory,
      .used_store_bytes = engine_.directory.totals().store,
      .disk_is_full = disk_is_full_,
      .lets_all_vote = true,
      .stream_shards = engine_.directory.shards()};
  for (const std::string& account : all.accounts) status.usage.push_back(OwnUsage(account));
  const std::string bytes = WriteNote(status);
  for (const auto& [id, since] : reachable_) node_->SendNote(id, bytes);
  status.usage.clear();
  OnStatus(self(), std::move(status));
  engine_.directory.set_meta(DescribeMeta(*this));
}

void Cluster::OnStatus(ServerId from, note::Status status) {
  if (status.server.id() != from || (from != self() && !reachable_.contains(from))) return;
  if (team_.is_first() && team_.has_others()) {
    const auto shared = std::make_shared<const note::Status>(status);
    team_.Share([from, shared](Cluster& other) { other.OnStatus(from, *shared); });
  }
  const bool is_paired = status.stream_shards == engine_.directory.shards();
  node_->SetPaired(from, is_paired);
  if (from != self())
    engine_.host.SetConnected(from, team_.is_first() ? status.stream_shards > 0 : is_paired);
  const auto [place, is_new] = statuses_.try_emplace(from);
  const note::Status before = std::exchange(place->second, std::move(status));
  const note::Status& now = place->second;
  if (meta_) meta().OnGroupSeen(now.meta_group);
  if (from == self() &&
      (before.cut_off != now.cut_off || before.disk_is_full != now.disk_is_full)) {
    for (const auto& [key, replica] : replicas_) {
      if (replica->leads() && (now.disk_is_full || now.IsCutOff(key.account))) replica->Poke();
    }
  }
  if (!is_new && before.server == now.server && before.has_unregistered == now.has_unregistered)
    return;
  WantMetaWork();
  if (from == self() || before.server.run == now.server.run) return;
  status_is_outdated_ = true;
  engine_.host.WantWork();
  for (const auto& [key, replica] : replicas_) replica->succession.Rebalance();
}

void Cluster::CountRemoteUsage() {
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
