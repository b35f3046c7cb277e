#include "gateway/stream_sharing.h"

#include <algorithm>
#include <set>
#include <utility>

#include <absl/strings/numbers.h>

#include "base/hash.h"

namespace martlet::gateway {
namespace {

std::string PrefixOfCluster(const std::string& name) {
  return base::Hexadecimal(base::HashBytes(name, 0)) + ":";
}

uint64_t SizeWithStreams(const proto::RouteInfo& info, const std::string& name) {
  const std::string prefix = PrefixOfCluster(name);
  for (const std::string& entry : info.martlet_jetstreams) {
    uint64_t size = 0;
    if (entry.starts_with(prefix) && absl::SimpleAtoi(entry.substr(prefix.size()), &size))
      return size;
  }
  return 0;
}

}  // namespace

std::vector<std::string> ClustersWithStreams(const Core& core) {
  constexpr size_t kEntriesMax = 64;
  std::vector<std::string> entries;
  for (const auto& [name, remote] : core.remotes) {
    if (remote.size_with_streams > 1 && entries.size() < kEntriesMax)
      entries.push_back(PrefixOfCluster(name) + std::to_string(remote.size_with_streams));
  }
  return entries;
}

void StreamSharing::OnInfo(Link& link, Remote& remote, const proto::RouteInfo& info) {
  const auto set = [this](auto& field, auto value) {
    core_.streams_changed |= std::exchange(field, value) != value;
  };
  if (const uint64_t size = info.gateway_urls.size(); size >= remote.size_with_streams)
    set(remote.size_with_streams, info.martlet_jetstream ? size : 0);
  if (link.is_outbound)
    set(remote.own_size_with_streams, SizeWithStreams(info, core_.options().name));
  // The server that gets this one's messages counts. Until there is one, any Martlet there does.
  if (link.is_outbound || (!remote.is_up && link.is_martlet)) {
    set(remote.has_martlet_streams, info.martlet_jetstream);
    if (info.martlet_jetstream) set(remote.shares_streams, info.martlet_supercluster);
  }
  set(link.has_separate_streams, info.martlet_jetstream && !info.martlet_supercluster);
  if (link.is_outbound && !link.up() && info.martlet_jetstream && core_.has_streams() &&
      info.martlet_supercluster != core_.shares_streams()) {
    core_.Say(base::LogLevel::kWarning, link.id,
              "The JetStream of cluster " + Quoted(link.cluster) +
                  " stays apart from this one, because their jetstream.scope differs");
  }
}

void StreamSharing::OnReload(const GatewayOptions& before) {
  for (const RemoteGatewayOptions& listed : core_.options().remotes) {
    const auto old = std::ranges::find(before.remotes, listed.name, &RemoteGatewayOptions::name);
    Remote* const remote = core_.FindRemote(listed.name);
    if (remote == nullptr || remote->has_martlet_streams || old == before.remotes.end() ||
        listed.urls.size() >= old->urls.size())
      continue;
    remote->size_with_streams = 0;
    core_.streams_changed = true;
  }
}

void StreamSharing::OnNeighbours() {
  constexpr size_t kNamesMax = 1024;
  std::set<std::string>& names = core_.members_with_stores;
  for (const auto& member : core_.neighbours.members) {
    if (!member.has_store && !member.name.empty()) names.erase(member.name);
  }
  for (const auto& member : core_.neighbours.members) {
    if (!member.has_store) continue;
    names.insert(names.size() < kNamesMax ? member.name : "");
    core_.members_share_streams = member.shares_streams;
  }
}

StreamSharing::Known StreamSharing::Survey() const {
  Known known = {.own = core_.has_streams()};
  bool foreign = core_.neighbours.relays_streams;
  bool shared = false;
  for (const auto& [name, remote] : core_.remotes) {
    known.may_own |=
        remote.is_up && core_.neighbours.members.size() + 1 < remote.own_size_with_streams;
    if (remote.has_martlet_streams || (remote.size_with_streams > 0 && !remote.wants_system_api)) {
      if (!remote.shares_streams || !std::exchange(shared, true)) ++known.others;
      const bool is_better =
          known.entrance == nullptr || (known.entrance->is_leaderless && !remote.is_leaderless);
      if (is_better && remote.is_up && remote.has_martlet_streams && remote.shares_streams)
        known.entrance = &remote;
    } else if (remote.wants_system_api) {
      foreign = true;
      known.relays |= remote.is_up && !known.own;
    }
  }
  if (foreign) ++known.others;
  known.may_own &= !core_.neighbours.relays_streams;
  known.relays &= !known.may_own;
  return known;
}

StreamTerms StreamSharing::TermsOf(const Link& link, const Known& known) const {
  if (!link.is_outbound) {
    // A Martlet that has dialled decides for itself.
    return {
        .shares_plain = !known.own || link.is_martlet,
        .has_domain = known.own,
        .shares_streams = core_.shares_streams() && link.is_martlet && !link.has_separate_streams,
        .keeps_domain = core_.shares_streams()};
  }
  const Remote& remote = core_.remotes.at(link.cluster);
  const bool shares = remote.has_martlet_streams && remote.shares_streams;
  const bool uses_it =
      !known.own && !known.may_own && (known.others <= 1 || !remote.has_martlet_streams);
  return {
      .shares_plain = uses_it && (!shares || &remote == known.entrance),
      .has_domain = known.own,
      .shares_streams = shares && (uses_it || core_.shares_streams()),
      .keeps_domain = shares,
      .keeps_short_acks = core_.shares_streams() && link.is_martlet && !link.has_separate_streams};
}

void StreamSharing::Update() {
  const Known known = Survey();
  for (auto& [id, link] : core_.links) {
    if (!link.up()) continue;
    const StreamTerms terms = TermsOf(link, known);
    if (std::exchange(link.streams, terms) != terms) core_.Tell(link, SetStreamTerms{id, terms});
  }
  if (std::exchange(relays_, known.relays) != known.relays) core_.Do(RelayRequests{known.relays});
}

}  // namespace martlet::gateway
