#include "jetstream/shared/meta_state.h"

#include <algorithm>

#include <absl/strings/match.h>

#include "auth/nkey.h"
#include "base/check.h"
#include "base/simulator_hooks.h"

namespace martlet::jetstream {
namespace {

template <class Selects>
bool ListsExactly(const std::set<StreamKey>& keys, const MetaState::Streams& streams,
                  Selects selects) {
  auto key = keys.begin();
  for (const auto& [name, stream] : streams) {
    if (selects(*stream) && (key == keys.end() || *key++ != name)) return false;
  }
  return key == keys.end();
}

bool LacksPeers(const Assignment& stream) {
  return std::ssize(stream.peers) < stream.config.replicas;
}

int64_t CountStreamsOn(ServerId server, const MetaState::Streams& streams) {
  return std::ranges::count_if(streams,
                               [&](const auto& one) { return one.second->On(server) != nullptr; });
}

}  // namespace

DEFINE_VALUE_MEMBERS(Assignment);

bool ServerRecord::HasTag(const std::string& tag) const {
  return std::ranges::any_of(
      tags, [&](const std::string& own) { return absl::EqualsIgnoreCase(own, tag); });
}

int64_t Assignment::redeclared_ns() const {
  for (const FormerFollower& one : former_followers) {
    if (one.name == FormerFollower::kRedeclared) return one.ended_ns;
  }
  return 0;
}

void Assignment::SetRedeclared(int64_t now_ns) {
  std::erase_if(former_followers,
                [](const auto& one) { return one.name == FormerFollower::kRedeclared; });
  former_followers.push_back({std::string(FormerFollower::kRedeclared), now_ns});
}

const Peer* Assignment::On(ServerId server) const {
  for (const std::vector<Peer>* const list : {&peers, &leaving}) {
    const auto found = std::ranges::find(*list, server, &Peer::server);
    if (found != list->end()) return &*found;
  }
  return nullptr;
}

std::vector<ServerId> Assignment::Servers() const {
  std::vector<ServerId> servers;
  for (const std::vector<Peer>* const list : {&peers, &leaving}) {
    for (const Peer& peer : *list) servers.push_back(peer.server());
  }
  return servers;
}

std::vector<MemberId> Assignment::Wanted() const {
  std::vector<MemberId> members;
  members.reserve(peers.size());
  for (const Peer& peer : peers) members.push_back(peer.member);
  std::ranges::sort(members);
  return members;
}

std::vector<MemberId> Assignment::Survivors() const {
  std::vector<MemberId> members = voters;
  std::erase_if(members, [&](MemberId member) {
    const Peer* const peer = On(raft::ServerOf(member));
    return peer == nullptr || peer->member != member;
  });
  return members;
}

bool Assignment::is_stranded() const {
  if (!has_lost_quorum()) return false;
  const auto is_replaced = [&](MemberId voter) {
    return std::ranges::count(replaced_stores, raft::ServerOf(voter)) > 0;
  };
  return in_memory() || (!Survivors().empty() && std::ranges::any_of(voters, is_replaced));
}

std::shared_ptr<const Assignment> MetaState::Find(const StreamKey& key) const {
  const auto found = streams_.find(key);
  return found == streams_.end() ? nullptr : found->second;
}

const ServerRecord* MetaState::FindServer(ServerId id) const {
  const auto found = servers_.find(id);
  return found == servers_.end() ? nullptr : &found->second;
}

const ServerRecord* MetaState::FindServer(std::string_view name) const {
  const ServerRecord* removed = nullptr;
  for (const auto& [id, server] : servers_) {
    if (server.name != name && PeerId(server.name) != name) continue;
    if (server.removed_ns == 0) return &server;
    removed = &server;
  }
  return removed;
}

std::string MetaState::NameOf(ServerId id) const {
  const ServerRecord* const server = FindServer(id);
  return server != nullptr ? server->name : "store " + std::to_string(id);
}

ServerLoad MetaState::LoadOf(ServerId id) const {
  const auto found = loads_.find(id);
  return found == loads_.end() ? ServerLoad() : found->second;
}

StreamCatalog& MetaState::CatalogOf(const std::string& account) { return catalogs_->Of(account); }

void MetaState::UseCatalogs(std::shared_ptr<ClusterCatalogs> catalogs) {
  former_catalogs_ = std::exchange(catalogs_, std::move(catalogs));
}

void DurableChange::ApplyTo(std::vector<ConsumerConfig>& durables) const {
  std::set<std::string_view> outdated(removed.begin(), removed.end());
  for (const ConsumerConfig& one : put) outdated.insert(one.durable);
  std::erase_if(durables,
                [&](const ConsumerConfig& one) { return outdated.contains(one.durable); });
  const auto added = durables.insert(durables.end(), put.begin(), put.end());
  std::ranges::inplace_merge(durables, added, {}, &ConsumerConfig::durable);
}

MetaDelta::MetaDelta(MetaChange change, const MetaState& before)
    : revision(change.revision),
      servers(std::move(change.servers)),
      removed_servers(std::move(change.removed_servers)),
      removed_streams(std::move(change.removed_streams)),
      directory(std::move(change.directory)) {
  for (const DurableChange& one : change.durables) {
    const auto changed = std::ranges::find(change.streams, one.key, &Assignment::key);
    if (changed != change.streams.end()) {
      one.ApplyTo(changed->durables);
    } else if (const auto stream = before.Find(one.key)) {
      one.ApplyTo(change.streams.emplace_back(*stream).durables);
    }
  }
  for (Assignment& stream : change.streams) {
    stream.config.name = stream.key.name;
    streams.push_back(std::make_shared<const Assignment>(std::move(stream)));
  }
}

void MetaState::Apply(const MetaDelta& delta) {
  const bool keeps_catalogs = former_catalogs_ == nullptr;
  revision_ = delta.revision;
  if (delta.directory && keeps_catalogs) directory_.Apply(*delta.directory);
  for (const ServerId id : delta.removed_servers) servers_.erase(id);
  for (const ServerRecord& server : delta.servers) servers_[server.id()] = server;
  for (const StreamKey& key : delta.removed_streams) {
    if (Remove(key) && keeps_catalogs) CatalogOf(key.account).Unlist(key.name);
  }
  for (const std::shared_ptr<const Assignment>& stream : delta.streams) {
    Remove(stream->key);
    Count(*stream, 1);
    if (keeps_catalogs) CatalogOf(stream->key.account).List(stream->config, stream->declared_ns());
    if (stream->is_stranded()) stranded_.insert(stream->key);
    if (LacksPeers(*stream)) incomplete_.insert(stream->key);
    streams_[stream->key] = stream;
  }
  SIMULATOR_CHECK(
      ListsExactly(stranded_, streams_, [](const Assignment& one) { return one.is_stranded(); }));
  SIMULATOR_CHECK(ListsExactly(incomplete_, streams_, LacksPeers));
  SIMULATOR_CHECK(std::ranges::all_of(loads_, [&](const auto& one) {
    return one.second.streams == CountStreamsOn(one.first, streams_);
  }));
}

MetaDelta MetaState::Snapshot() const {
  MetaDelta whole;
  whole.revision = revision_;
  for (const auto& [id, server] : servers_) whole.servers.push_back(server);
  for (const auto& [key, stream] : streams_) whole.streams.push_back(stream);
  return whole;
}

bool MetaState::Remove(const StreamKey& key) {
  const auto removed = streams_.extract(key);
  if (!removed) return false;
  Count(*removed.mapped(), -1);
  stranded_.erase(key);
  incomplete_.erase(key);
  return true;
}

void MetaState::Count(const Assignment& stream, int64_t sign) {
  // Placement has checked each reservation against a limit, but a registered stream may have any.
  constexpr int64_t kReservedMax = int64_t{1} << 50;
  const int64_t bytes = std::clamp<int64_t>(stream.config.local_max_bytes(), 0, kReservedMax);
  for (const ServerId server : stream.Servers()) {
    ServerLoad& load = loads_[server];
    load.streams += sign;
    if (stream.config.replicas > 1) load.replicated += sign;
    (stream.in_memory() ? load.reserved_memory : load.reserved_store) += sign * bytes;
    CHECK(load.replicated >= 0 && load.replicated <= load.streams);
    SIMULATOR_CHECK(load.streams > 0 || (load.reserved_memory == 0 && load.reserved_store == 0));
  }
  if (!stream.peers.empty()) loads_[stream.peers.front().server()].first_peer += sign;
}

MetaChange MetaState::Whole() const {
  MetaChange whole = {.revision = revision_};
  for (const auto& [id, server] : servers_) whole.servers.push_back(server);
  for (const auto& [key, stream] : streams_) whole.streams.push_back(*stream);
  if (!directory_.clusters().empty()) whole.directory = directory_.Whole();
  return whole;
}

MetaChange MetaState::Towards(MetaChange whole) const {
  for (const auto& [id, server] : servers_) whole.removed_servers.push_back(id);
  if (!whole.directory) whole.directory = StreamDirectory().Whole();
  std::set<StreamKey> kept;
  for (const Assignment& stream : whole.streams) kept.insert(stream.key);
  for (const auto& [key, stream] : streams_) {
    if (!kept.contains(key)) whole.removed_streams.push_back(key);
  }
  return whole;
}

std::string PeerId(std::string_view server_name) { return auth::ShortHash(server_name); }

}  // namespace martlet::jetstream
