#include "gateway/handshake.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace martlet::gateway {
namespace {

using base::LogLevel;
using proto::CloseReason;

// For the first INFO, on top of the time for TLS. Then the dialler tries the next address.
constexpr uint64_t kInfoMs = 5000;
// After the CONNECT, for the check of a password and the INFO.
constexpr uint64_t kAfterConnectMs = 30'000;
// A refusal of the CONNECT has arrived by then.
constexpr uint64_t kLastedMs = 1000;
// Those who connect and say nothing must not keep out others.
constexpr size_t kStrangersMax = 1024;

uint64_t WholeMs(std::chrono::nanoseconds time) {
  const int64_t ms = std::chrono::ceil<std::chrono::milliseconds>(time).count();
  return static_cast<uint64_t>(std::max<int64_t>(0, ms));
}

uint64_t TlsMs(const TlsOptions& tls) { return tls.enabled ? WholeMs(tls.timeout) : 0; }

}  // namespace

// The beginning ----------------------------------------------------------------------------------

void Handshake::BeginInbound(LinkId id) {
  Link& link = core_.links[id];
  link.id = id;
  link.phase = Link::Phase::kAwaitsConnect;
  link.arrival = ++arrivals_;
  core_.Say(LogLevel::kInfo, id, "Processing inbound gateway connection");
  own_info_.Tell(link);
  core_.deadlines.Set(id, core_.now_ms + WholeMs(core_.options().auth_timeout));
  core_.strangers.insert(id);
  if (core_.strangers.size() > kStrangersMax) OnDeadline(core_.links.at(*core_.strangers.begin()));
}

void Handshake::BeginOutbound(LinkId id, const Remote& remote) {
  Link& link = core_.links[id];
  link.id = id;
  link.is_outbound = true;
  link.cluster = remote.name;
  login_.Choose(remote, link);
  core_.Say(LogLevel::kInfo, id, "Creating outbound gateway connection to " + Quoted(remote.name));
  uint64_t tls_ms = TlsMs(core_.options().tls);
  for (const RemoteGatewayOptions& listed : core_.options().remotes) {
    if (listed.name == remote.name && listed.tls.enabled) tls_ms = TlsMs(listed.tls);
  }
  core_.deadlines.Set(id, core_.now_ms + tls_ms + kInfoMs);
}

void Handshake::OnDeadline(Link& link) {
  if (link.up()) {
    link.has_lasted = true;
    Remote& remote = core_.remotes.at(link.cluster);
    remote.is_dormant = false;
    if (std::exchange(remote.ended_early, false)) gossip_.Announce(remote);
  } else if (link.is_outbound) {
    core_.Refuse(link,
                 "Gateway " + Quoted(link.cluster) +
                     " has sent no INFO in time: it may hang, or require TLS",
                 {}, CloseReason::kStaleConnection);
  } else {
    core_.Say(LogLevel::kDebug, link.id, "Authentication Timeout");
    core_.SendError(link, "Authentication Timeout");
    core_.Close(link, CloseReason::kAuthenticationTimeout);
  }
}

// CONNECT ----------------------------------------------------------------------------------------

void Handshake::OnConnect(Link& link, const cluster::ConnectCame& event) {
  if (link.up() && !link.is_outbound) {  // admitted, so only a reload checks this login
    link.user = event.connect.user;
    link.password = event.connect.pass;
    return core_.Say(LogLevel::kDebug, link.id, "Login renewed");
  }
  if (link.phase != Link::Phase::kAwaitsConnect) {
    const std::string text = "Unexpected CONNECT on a gateway connection";
    return core_.Refuse(link, text, text, CloseReason::kProtocolViolation);
  }
  link.phase = Link::Phase::kAwaitsVerdict;
  link.cluster = event.connect.gateway;
  link.user = event.connect.user;
  link.password = event.connect.pass;
  link.tls = event.tls;
  core_.deadlines.Set(link.id, core_.now_ms + kAfterConnectMs);
  if (login_.Check(link)) OnLoggedIn(link);
  // The wait for the comparison of a hash is this server's.
  if (link.check != 0) core_.deadlines.Clear(link.id);
}

void Handshake::OnChecked(const cluster::PasswordChecked& event) {
  if (Link* const link = login_.OnChecked(event)) OnLoggedIn(*link);
}

void Handshake::OnLoggedIn(Link& link) {
  if (link.phase != Link::Phase::kAwaitsVerdict || !IsWelcome(link)) return;
  link.phase = Link::Phase::kAwaitsInfo;
  core_.deadlines.Set(link.id, core_.now_ms + kAfterConnectMs);
  core_.Tell(link, cluster::Proceed{link.id});
}

bool Handshake::IsWelcome(Link& link) {
  if (link.cluster.empty()) {
    const std::string text = "attempted to connect to gateway port";
    core_.Refuse(link, text, text, CloseReason::kIncorrectPort);
    return false;
  }
  const GatewayOptions& options = core_.options();
  std::string why;
  if (link.cluster == options.name) {
    why = ": that is the name of this cluster";
  } else if (link.cluster.size() > kNameBytesMax) {
    why = ": its name is too long";
  } else if (core_.removed.contains(link.cluster)) {
    why = ": a reload has removed it; list it in gateways again to let it in";
  } else if (!options.reject_unknown || core_.IsKnown(link.cluster)) {
    return true;
  }
  core_.Refuse(link, "Rejecting connection from gateway " + Quoted(link.cluster) + why,
               "Connection to gateway " + Quoted(options.name) + " rejected",
               CloseReason::kWrongGateway);
  return false;
}

void Handshake::CheckAgain(const GatewayOptions& before) {
  const GatewayOptions& options = core_.options();
  const bool has_same_passwords = options.password == before.password &&
                                  options.alternate_password == before.alternate_password;
  if (options.user == before.user && has_same_passwords && options.tls == before.tls &&
      options.remotes == before.remotes) {
    return;
  }
  if (!has_same_passwords) login_.OnReload();
  for (auto& [id, link] : core_.links) {
    if (link.is_outbound || link.closing() || link.phase == Link::Phase::kAwaitsConnect) continue;
    if (login_.Check(link)) OnLoggedIn(link);
  }
}

void Handshake::RenewLogins() {
  for (auto& [name, remote] : core_.remotes) {
    Link* const link = core_.FindOpen(remote.outbound);
    const std::vector<base::Url> urls = remote.Urls();
    // The address of the last attempt has the previous login. An upgrade forgets it.
    const auto same = remote.url.host.empty()
                          ? urls.begin()
                          : std::ranges::find(urls, remote.url.host, &base::Url::host);
    if (same != urls.end()) remote.url = *same;
    if (link == nullptr) continue;
    login_.Choose(remote, *link);
    if (!link->up()) continue;  // its first CONNECT is yet to come
    // A nats-server checks it immediately, and has no alternate password.
    if (link->is_martlet) own_info_.SendConnect(*link);
    link->user.clear();
    link->password.clear();
  }
}

void Handshake::Resume(Link& link) {
  if (link.check != 0) login_.Check(link);
  if (link.is_outbound && !link.has_lasted) core_.deadlines.Set(link.id, core_.now_ms + kLastedMs);
}

// INFO -------------------------------------------------------------------------------------------

void Handshake::OnInfo(Link& link, const proto::RouteInfo& info) {
  if (link.up()) return OnLaterInfo(link, info);
  if (link.phase != Link::Phase::kAwaitsInfo) return login_.Violate(link);
  // A reload may have come since the CONNECT.
  if (!link.is_outbound && !IsWelcome(link)) return;
  link.peer_name = info.server_name.substr(0, kNameBytesMax);
  if (!IsRightCluster(link, info) || !IsRightServer(link, info)) return;
  link.is_martlet = !info.martlet_version.empty();
  link.peer_id = info.server_id;
  if (link.is_outbound) return RegisterOutbound(link, info);
  if (IsOnlyLinkOfPeer(link, info)) RegisterInbound(link, info);
}

// The peer has given up its earlier link, but that can still bring messages, which would come
// behind newer ones. So nothing is read from the later link until the earlier has ended.
bool Handshake::IsOnlyLinkOfPeer(Link& link, const proto::RouteInfo& info) {
  bool is_only = true;
  for (auto& [id, other] : core_.links) {
    if (id == link.id || other.is_outbound || other.peer_id != link.peer_id ||
        other.cluster != link.cluster)
      continue;
    is_only = false;
    core_.Close(other.arrival < link.arrival ? other : link, CloseReason::kStaleConnection);
  }
  if (!is_only) link.held_info = std::make_shared<proto::RouteInfo>(info);
  return is_only;
}

void Handshake::OnInboundEnded(const std::string& peer_id) {
  for (auto& [id, link] : core_.links) {
    if (link.held_info != nullptr && !link.closing() && link.peer_id == peer_id)
      OnInfo(link, *std::exchange(link.held_info, nullptr));
  }
}

bool Handshake::IsRightCluster(Link& link, const proto::RouteInfo& info) {
  if (info.gateway == link.cluster) return true;
  const std::string wanted = Quoted(link.cluster);
  const std::string found = Quoted(info.gateway);
  if (!link.is_outbound) {
    const std::string text =
        "Rejecting connection from gateway " + wanted + ": its INFO has the name " + found;
    core_.Refuse(link, text, text, CloseReason::kWrongGateway);
  } else if (info.gateway.empty()) {
    const std::string text = "Attempt to connect to gateway " + wanted + " using wrong port";
    core_.Refuse(link, text, text, CloseReason::kIncorrectPort);
  } else {
    core_.Refuse(link,
                 "Failing connection to gateway " + wanted + ", remote gateway name is " + found,
                 "Connection from " + Quoted(core_.options().name) +
                     " rejected, wanted to connect to " + wanted + ", this is " + found,
                 CloseReason::kWrongGateway);
  }
  return false;
}

bool Handshake::IsRightServer(Link& link, const proto::RouteInfo& info) {
  const std::string& name = info.server_name;
  const auto& members = core_.neighbours.members;
  const bool is_member =
      std::ranges::find(members, name, &cluster::Neighbourhood::Member::name) != members.end();
  if (!name.empty() && (is_member || name == core_.settings.server_name)) {
    core_.Refuse(link, "Remote server has a duplicate name: " + Quoted(name), {},
                 CloseReason::kDuplicateServerName);
    return false;
  }
  std::string why;
  if (info.server_id.empty() || std::max(info.server_id.size(), name.size()) > kNameBytesMax) {
    why = "its INFO has no valid server_id or server_name";
  } else if (link.is_outbound && !info.gateway_iom) {
    why = "it does not announce all interest, as nats-server does from 2.9 on";
  } else {
    return true;
  }
  const std::string text = "Failing connection with gateway " + Quoted(link.cluster) + ": " + why;
  core_.Refuse(link, text, text, CloseReason::kProtocolViolation);
  return false;
}

void Handshake::RegisterInbound(Link& link, const proto::RouteInfo& info) {
  Remote* const remote = gossip_.Learn(link.cluster, info.gateway_urls);
  if (remote == nullptr) {
    const std::string text =
        "Rejecting connection from gateway " + Quoted(link.cluster) + ": too many clusters";
    return core_.Refuse(link, text, text, CloseReason::kMaximumConnectionsExceeded);
  }
  core_.deadlines.Clear(link.id);
  core_.strangers.erase(link.id);
  remote->inbound.insert(link.id);
  streams_.OnInfo(link, *remote, info);
  own_info_.Tell(link);
  gossip_.TellNewcomer(link);
  Register(link, info);
}

void Handshake::RegisterOutbound(Link& link, const proto::RouteInfo& info) {
  Remote& remote = core_.remotes.at(link.cluster);
  own_info_.SendConnect(link);
  link.user.clear();
  link.password.clear();
  own_info_.Tell(link);
  core_.deadlines.Set(link.id, core_.now_ms + kLastedMs);
  remote.is_up = core_.streams_changed = true;
  remote.wants_system_api = false;
  remote.is_leaderless = false;
  gossip_.Replace(remote, info.gateway_urls);
  streams_.OnInfo(link, remote, info);
  Register(link, info);
  // Members that are all refused would wake each other without end, so that waits for a link that
  // lasts.
  if (remote.ended_early) return;
  remote.is_dormant = false;
  gossip_.Announce(remote);
}

void Handshake::Register(Link& link, const proto::RouteInfo& info) {
  link.phase = Link::Phase::kUp;
  link.streams = streams_.TermsOf(link);
  core_.Say(
      LogLevel::kInfo, link.id,
      (link.is_outbound ? "Outbound gateway connection to " : "Inbound gateway connection from ") +
          Quoted(link.cluster) + " (" + Printable(info.server_id) + ") registered");
  core_.Tell(link, gateway::Register{.link = link.id,
                                     .cluster = link.cluster,
                                     .peer_id = info.server_id,
                                     .peer_name = info.server_name,
                                     .headers = core_.settings.headers && info.headers,
                                     .traces = info.proto >= proto::kTracingProto,
                                     .is_martlet = link.is_martlet,
                                     .takes_passed_on = info.martlet_passes_on,
                                     .groups_apart = info.martlet_groups,
                                     .streams = link.streams});
  core_.Tell(link, cluster::Proceed{link.id});
}

void Handshake::OnLaterInfo(Link& link, const proto::RouteInfo& info) {
  Remote& remote = core_.remotes.at(link.cluster);
  if (!link.is_outbound) {
    if (info.gateway_cmd == 0) streams_.OnInfo(link, remote, info);
    return;
  }
  if (info.gateway_cmd == proto::kGatewayGossip && !info.gateway.empty())
    return gossip_.OnNews(info.gateway, info.gateway_urls, Gossip::From::kGateway);
  if (!IsRightCluster(link, info)) return;
  if (info.gateway_cmd != 0) {
    return core_.Say(LogLevel::kWarning, 0,
                     "Received unknown command " + std::to_string(info.gateway_cmd) +
                         " from gateway " + Quoted(link.cluster));
  }
  gossip_.Replace(remote, info.gateway_urls);
  streams_.OnInfo(link, remote, info);
  gossip_.Announce(remote);
}

}  // namespace martlet::gateway
