#include "gateway/state.h"

#include <algorithm>
#include <string>
#include <variant>
#include <vector>

#include "base/url.h"

namespace martlet::gateway {
namespace {

using base::LogLevel;
using proto::CloseReason;

// So that the first INFO names the other members, and knows whether they have JetStream.
constexpr uint64_t kRoutesFirstMs = 250;

}  // namespace

void Gateways::State::Begin(uint64_t now_ms, Actions& out) {
  core_.now_ms = std::max(core_.now_ms, now_ms);
  core_.out = &out;
}

void Gateways::State::End() {
  if (phase_ != Phase::kRunning) return;
  dialer_.OnTimer();
  if (!std::exchange(core_.streams_changed, false)) return;
  streams_.Update();
  own_info_.Update();
}

void Gateways::State::Start() {
  phase_ = Phase::kRunning;
  Configure({});
  const bool waits = core_.settings.has_routes && !is_imported_;
  for (auto& [name, remote] : core_.remotes) dialer_.Plan(remote, waits ? kRoutesFirstMs : 0);
  for (auto& [id, link] : core_.links) handshake_.Resume(link);
  own_info_.Update();
  gossip_.TellNewRoutes({});
  core_.streams_changed = true;
}

void Gateways::State::OnTimer() {
  if (phase_ != Phase::kRunning) return;
  while (const auto id = core_.deadlines.TakeDue(core_.now_ms))
    handshake_.OnDeadline(core_.links.at(*id));
}

uint64_t Gateways::State::NextTimer() const {
  if (phase_ != Phase::kRunning) return UINT64_MAX;
  return std::min(core_.deadlines.next(), dialer_.NextTimer());
}

// Events -----------------------------------------------------------------------------------------

void Gateways::State::On(const cluster::Dialed& event) {
  const Remote* const remote = dialer_.OnDialed(event);
  if (remote != nullptr) return handshake_.BeginOutbound(event.link, *remote);
  core_.Do(ToLink{event.link, cluster::Close{.link = event.link}});
}

void Gateways::State::On(const cluster::Accepted& event) {
  if (phase_ == Phase::kRunning) return handshake_.BeginInbound(event.link);
  core_.Do(ToLink{event.link, cluster::Close{event.link, CloseReason::kServerShutdown}});
}

void Gateways::State::On(const cluster::Neighbourhood& event) {
  if (event == core_.neighbours) return;
  const cluster::Neighbourhood before = std::exchange(core_.neighbours, event);
  streams_.OnNeighbours();
  if (phase_ != Phase::kRunning) return;
  own_info_.Update();
  gossip_.TellNewRoutes(before);
  core_.streams_changed = true;
}

void Gateways::State::On(const cluster::GatewayNews& event) {
  if (!event.cluster.empty()) gossip_.OnNews(event.cluster, event.urls, Gossip::From::kRoute);
}

void Gateways::State::On(const LinkEvent& event) {
  std::visit([this](const auto& one) { this->On(one); }, event);
}

void Gateways::State::On(const cluster::ConnectCame& event) {
  if (Link* const link = core_.FindOpen(event.link)) handshake_.OnConnect(*link, event);
}

void Gateways::State::On(const cluster::InfoCame& event) {
  if (Link* const link = core_.FindOpen(event.link)) handshake_.OnInfo(*link, event.info);
}

void Gateways::State::On(const cluster::ErrorCame& event) {
  Link* const link = core_.FindOpen(event.link);
  if (link == nullptr) return;
  std::string text = Printable(event.text);
  if (text.size() >= 2 && text.starts_with('\'') && text.ends_with('\''))
    text = text.substr(1, text.size() - 2);
  core_.Say(LogLevel::kError, link->id, "Gateway Error '" + text + "'");
  link->error = "it answered " + text;
  link->was_rejected = text.starts_with("Connection to gateway ");
  // However late it comes, this is the answer to a CONNECT.
  if (link->was_rejected || text == "Authorization Violation") link->has_lasted = false;
  if (link->up() && link->is_outbound && !core_.deadlines.IsSet(link->id))
    core_.remotes.at(link->cluster).down_since_ms = core_.now_ms;
  core_.Detach(*link);
}

void Gateways::State::On(const SystemApiWanted& event) {
  const Link* const link = core_.FindOpen(event.link);
  if (link == nullptr || !link->up() || !link->is_outbound) return;
  core_.remotes.at(link->cluster).wants_system_api = event.on;
  core_.streams_changed = true;
}

void Gateways::State::On(const LeaderlessMarked& event) {
  const Link* const link = core_.FindOpen(event.link);
  if (link == nullptr || !link->up() || !link->is_outbound) return;
  core_.remotes.at(link->cluster).is_leaderless = event.on;
  core_.streams_changed = true;
}

void Gateways::State::On(const cluster::LinkClosed& event) {
  const auto found = core_.links.find(event.link);
  if (found == core_.links.end()) return;
  Link& link = found->second;
  core_.Detach(link);
  const std::string reason(proto::Name(event.reason));
  core_.Say(LogLevel::kInfo, link.id,
            "Gateway connection closed: " + reason +
                (link.peer_name.empty() ? "" : " - Remote: " + Printable(link.peer_name)));
  if (link.error.empty()) {
    link.error = event.reason == CloseReason::kClientClosed ? "it closed the connection"
                                                            : "the connection ended with " + reason;
  }
  if (link.is_outbound) dialer_.OnClosed(link);
  const std::string inbound_peer = link.is_outbound ? "" : std::move(link.peer_id);
  core_.links.erase(found);
  if (!inbound_peer.empty()) handshake_.OnInboundEnded(inbound_peer);
}

// A change of the configuration, and the end -----------------------------------------------------

void Gateways::State::Reload(Settings settings) {
  const Settings before = std::exchange(core_.settings, std::move(settings));
  if (phase_ != Phase::kRunning) return;
  const GatewayOptions& options = core_.options();
  const bool drops_unknown = options.reject_unknown && !before.options.reject_unknown;
  for (auto at = core_.remotes.begin(); at != core_.remotes.end();) {
    Remote& remote = (at++)->second;
    if (std::ranges::find(options.remotes, remote.name, &RemoteGatewayOptions::name) !=
        options.remotes.end()) {
      continue;
    }
    if (remote.is_configured) core_.removed.insert(remote.name);
    if (remote.is_configured || drops_unknown) Remove(remote);
  }
  Configure(before.options);
  streams_.OnReload(before.options);
  handshake_.CheckAgain(before.options);
  if (!options.alternate_password.empty() &&
      (options.password != before.options.password || options.remotes != before.options.remotes)) {
    handshake_.RenewLogins();
  }
  own_info_.Update();
  if (options == before.options) return;
  for (auto& [name, remote] : core_.remotes) {
    remote.round.clear();  // it has the previous addresses and logins
    dialer_.Plan(remote, 0);
  }
}

void Gateways::State::Configure(const GatewayOptions& before) {
  for (const RemoteGatewayOptions& listed : core_.options().remotes) {
    if (listed.name == core_.options().name) continue;  // so that all can have the same list
    if (std::ranges::find(before.remotes, listed) != before.remotes.end()) continue;
    core_.removed.erase(listed.name);
    const auto [at, is_new] = core_.remotes.try_emplace(listed.name);
    Remote& remote = at->second;
    remote.name = listed.name;
    remote.is_configured = true;
    remote.is_dormant = false;
    remote.configured_urls.clear();
    for (const std::string& text : listed.urls) {
      if (auto url = base::ParseUrl(base::WithScheme(text)))
        remote.configured_urls.push_back(*std::move(url));
    }
    if (!is_new) continue;
    remote.down_since_ms = core_.now_ms;
    // The link from before it was removed may not have ended yet.
    for (const auto& [id, link] : core_.links) {
      if (link.is_outbound && link.cluster == remote.name) remote.outbound = id;
    }
  }
}

void Gateways::State::Remove(Remote& remote) {
  if (!remote.is_configured && !remote.is_dormant)
    core_.Say(LogLevel::kInfo, 0,
              "Removed gateway " + Quoted(remote.name) + ", which is not listed");
  for (auto& [id, link] : core_.links) {
    if (link.cluster == remote.name) core_.Close(link, CloseReason::kRouteRemoved);
  }
  dialer_.Forget(remote);
}

void Gateways::State::StartOver() {
  if (phase_ != Phase::kRunning) return;
  for (auto& [id, link] : core_.links) core_.Close(link, CloseReason::kRouteRemoved);
  for (auto at = core_.remotes.begin(); at != core_.remotes.end();) {
    Remote& remote = (at++)->second;
    remote.discovered.clear();
    remote.is_configured ? dialer_.Restart(remote) : dialer_.Forget(remote);
  }
}

void Gateways::State::Stop() {
  phase_ = Phase::kStopped;
  dialer_.Stop();
  for (auto& [id, link] : core_.links) core_.Close(link, CloseReason::kServerShutdown);
}

// An upgrade -------------------------------------------------------------------------------------

void Gateways::State::Suspend() {
  phase_ = Phase::kSuspended;
  dialer_.Stop();
}

void Gateways::State::Export(uint64_t now_ms, handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Number(now_ms);
  own_info_.Export(out);
  out.Flag(!core_.members_with_stores.empty());
  out.Texts({core_.removed.begin(), core_.removed.end()});
  {
    const handover::Writer::Group remotes(out);
    for (const auto& [name, remote] : core_.remotes) remote.Export(out);
  }
  {
    const handover::Writer::Group links(out);
    for (const auto& [id, link] : core_.links) {
      if (link.up()) link.Export(out);
    }
  }
  out.Texts({core_.members_with_stores.begin(), core_.members_with_stores.end()});
  out.Flag(core_.members_share_streams);
}

void Gateways::State::Import(uint64_t now_ms, handover::Reader& in) {
  handover::Reader fields = in.Group();
  is_imported_ = true;
  core_.now_ms = now_ms;
  const cluster::TimeShift times(fields.Number(), now_ms);
  own_info_.Import(fields);
  const bool has_met_store = fields.Flag();
  for (std::string& name : fields.Texts()) core_.removed.insert(std::move(name));
  for (handover::Reader remotes = fields.Group(); remotes.more();) {
    Remote remote;
    remote.Import(remotes, times);
    if (core_.removed.contains(remote.name) || !core_.remotes.emplace(remote.name, remote).second)
      return in.Fail("a gateway is known twice");
  }
  for (handover::Reader links = fields.Group(); links.more();) {
    Link link;
    link.Import(links);
    Remote* const remote = core_.FindRemote(link.cluster);
    if (remote == nullptr || link.id == 0 || (link.is_outbound && remote->is_up) ||
        !core_.links.emplace(link.id, link).second) {
      return in.Fail("a gateway connection has no cluster or number of its own");
    }
    if (link.is_outbound) {
      remote->outbound = link.id;
      remote->is_up = true;
    } else {
      remote->inbound.insert(link.id);
      remote->is_dormant = false;
    }
  }
  for (std::string& name : fields.Texts()) core_.members_with_stores.insert(std::move(name));
  core_.members_share_streams = fields.Flag();
  if (has_met_store && core_.members_with_stores.empty()) core_.members_with_stores.emplace();
}

}  // namespace martlet::gateway
