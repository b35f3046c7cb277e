#include "jetstream/replication/meta_state.h"

#include <algorithm>

#include <absl/strings/match.h>

#include "auth/nkey.h"

namespace martlet::jetstream {

bool ServerRecord::HasTag(const std::string& tag) const {
  return std::ranges::any_of(
      tags, [&](const std::string& own) { return absl::EqualsIgnoreCase(own, tag); });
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
  for (const auto& [id, server] : servers_) {
    if (server.name == name || PeerId(server.name) == name) return &server;
  }
  return nullptr;
}

std::string MetaState::NameOf(ServerId id) const {
  const ServerRecord* const server = FindServer(id);
  return server != nullptr ? server->name : "store " + std::to_string(id);
}

ServerLoad MetaState::LoadOf(ServerId id) const {
  const auto found = loads_.find(id);
  return found == loads_.end() ? ServerLoad() : found->second;
}

StreamCatalog& MetaState::CatalogOf(const std::string& account) {
  return catalogs_
      .try_emplace(account, account, mutex_, totals_, none_offline_, StreamCatalog::Scope::kCluster)
      .first->second;
}

void MetaState::Apply(MetaChange change) {
  revision_ = change.revision;
  for (const ServerId id : change.removed_servers) servers_.erase(id);
  for (ServerRecord& server : change.servers) {
    const ServerId id = server.id();
    servers_[id] = std::move(server);
  }
  for (const StreamKey& key : change.removed_streams) Remove(key);
  for (Assignment& stream : change.streams) {
    stream.config.name = stream.key.name;
    Remove(stream.key);
    Count(stream, 1);
    CatalogOf(stream.key.account).List(stream.config, stream.created_ns);
    if (stream.is_stranded()) stranded_.insert(stream.key);
    if (std::ssize(stream.peers) < stream.config.replicas) incomplete_.insert(stream.key);
    std::shared_ptr<const Assignment>& place = streams_[stream.key];
    place = std::make_shared<Assignment>(std::move(stream));
  }
}

void MetaState::Remove(const StreamKey& key) {
  const auto removed = streams_.extract(key);
  if (!removed) return;
  Count(*removed.mapped(), -1);
  CatalogOf(key.account).Unlist(key.name);
  stranded_.erase(key);
  incomplete_.erase(key);
}

void MetaState::Count(const Assignment& stream, int64_t sign) {
  // Placement has checked each reservation against a limit, but a registered stream may have any.
  constexpr int64_t kReservedMax = int64_t{1} << 50;
  const int64_t bytes = std::clamp<int64_t>(stream.config.max_bytes, 0, kReservedMax);
  for (const ServerId server : stream.Servers()) {
    ServerLoad& load = loads_[server];
    load.streams += sign;
    if (stream.config.replicas > 1) load.replicated += sign;
    (stream.in_memory() ? load.reserved_memory : load.reserved_store) += sign * bytes;
  }
  if (!stream.peers.empty()) loads_[stream.peers.front().server()].first_peer += sign;
}

MetaChange MetaState::Whole() const {
  MetaChange whole = {.revision = revision_};
  for (const auto& [id, server] : servers_) whole.servers.push_back(server);
  for (const auto& [key, stream] : streams_) whole.streams.push_back(*stream);
  return whole;
}

MetaChange MetaState::Towards(MetaChange whole) const {
  for (const auto& [id, server] : servers_) whole.removed_servers.push_back(id);
  std::set<StreamKey> kept;
  for (const Assignment& stream : whole.streams) kept.insert(stream.key);
  for (const auto& [key, stream] : streams_) {
    if (!kept.contains(key)) whole.removed_streams.push_back(key);
  }
  return whole;
}

std::string PeerId(std::string_view server_name) { return auth::ShortHash(server_name); }

}  // namespace martlet::jetstream
