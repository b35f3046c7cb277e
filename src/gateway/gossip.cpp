#include "gateway/gossip.h"

#include <algorithm>
#include <utility>

#include "proto/route_info.h"

namespace martlet::gateway {

void Gossip::OnNews(const std::string& name, const std::vector<std::string>& urls, From from) {
  const bool is_known = core_.IsKnown(name);
  if (!is_known && (urls.empty() || (from == From::kGateway && core_.options().reject_unknown)))
    return;
  Remote* const remote = Learn(name, urls);
  if (remote != nullptr && !is_known && from == From::kRoute) remote->is_untold = true;
}

Remote* Gossip::Learn(const std::string& name, const std::vector<std::string>& urls) {
  if (name.size() > kNameBytesMax || name == core_.options().name || core_.removed.contains(name))
    return nullptr;
  Remote* remote = core_.FindRemote(name);
  if (remote == nullptr) {
    if (!MakeRoom()) return nullptr;
    remote = &core_.remotes[name];
    remote->name = name;
    remote->down_since_ms = core_.now_ms;
  }
  Discover(*remote, urls);
  dialer_.Wake(*remote);
  return remote;
}

bool Gossip::MakeRoom() {
  if (core_.remotes.size() < kRemotesMax) return true;
  for (auto& [name, remote] : core_.remotes) {
    if (!remote.is_dormant || remote.outbound != 0) continue;
    dialer_.Forget(remote);
    return true;
  }
  if (!std::exchange(has_warned_, true)) {
    core_.Say(base::LogLevel::kWarning, 0,
              "Ignoring further gateways: " + std::to_string(kRemotesMax) + " clusters are known");
  }
  return false;
}

void Gossip::Replace(Remote& remote, const std::vector<std::string>& urls) {
  if (urls.empty()) return;
  std::vector<std::string> before = std::exchange(remote.discovered, {});
  Discover(remote, urls);
  if (remote.discovered.empty()) remote.discovered = std::move(before);
}

void Gossip::Discover(Remote& remote, const std::vector<std::string>& urls) {
  const size_t invalid = remote.Discover(urls);
  if (invalid == 0) return;
  core_.Say(base::LogLevel::kWarning, 0,
            "Ignoring " + std::to_string(invalid) + " of the addresses of gateway " +
                Quoted(remote.name) + ": not of the form host:port");
}

void Gossip::TellNewcomer(const Link& link) {
  for (const auto& [name, remote] : core_.remotes) {
    if (name == link.cluster || remote.is_dormant) continue;
    std::vector<std::string> urls = remote.Addresses();
    if (!urls.empty()) core_.Send(link, Line(name, std::move(urls), From::kGateway));
  }
}

void Gossip::Announce(Remote& remote) {
  std::vector<std::string> urls =
      remote.discovered.empty() ? remote.Addresses() : remote.discovered;
  const std::string line = Line(remote.name, urls, From::kRoute);
  for (const auto& member : core_.neighbours.members) core_.Do(ToRoute{member.route, line});
  if (!std::exchange(remote.is_untold, false)) return;
  // Two clusters that join at the same time, at different members of this one, would miss each
  // other. The reference leaves it at that. One link is enough, because its server tells the rest.
  const std::string news = Line(remote.name, std::move(urls), From::kGateway);
  for (const auto& [name, other] : core_.remotes) {
    if (name != remote.name && !other.inbound.empty())
      core_.Send(core_.links.at(*other.inbound.rbegin()), news);
  }
}

void Gossip::TellNewRoutes(const cluster::Neighbourhood& before) {
  using Member = cluster::Neighbourhood::Member;
  for (const Member& member : core_.neighbours.members) {
    if (std::ranges::find(before.members, member.route, &Member::route) != before.members.end())
      continue;
    for (const auto& [name, remote] : core_.remotes) {
      if (remote.is_up && !remote.is_dormant)
        core_.Do(ToRoute{member.route, Line(name, remote.Addresses(), From::kRoute)});
    }
  }
}

std::string Gossip::Line(const std::string& name, std::vector<std::string> urls, From on) const {
  proto::RouteInfo info;
  // With its own id a member would be taken to speak of itself.
  info.server_id = (on == From::kRoute ? "GW" : "") + core_.settings.server_id;
  info.gateway = name;
  info.gateway_urls = std::move(urls);
  info.gateway_cmd = proto::kGatewayGossip;
  std::string line;
  proto::WriteGossip(info, line);
  return line;
}

}  // namespace martlet::gateway
