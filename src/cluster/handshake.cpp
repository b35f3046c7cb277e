#include "cluster/handshake.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/go_text.h"
#include "cluster/own_info.h"
#include "cluster/route_url.h"

namespace martlet::cluster {
namespace {

using base::GoQuote;
using base::LogLevel;
using proto::CloseReason;

// A server introduces itself at once.
constexpr size_t kStrangersMax = 1024;

bool IsAnyAddress(const std::string& host) {
  return host.empty() || host == "0.0.0.0" || host == "::";
}

// The id in an INFO proves nothing, so the address counts too.
bool IsFromConfiguredPeer(MeshCore& core, const Link& link) {
  const Peer* const peer = core.peers().Find(link.peer_id);
  return peer != nullptr && std::ranges::any_of(peer->slots, [&](const auto& slot) {
           const Link& pooled = core.links().at(slot.second);
           return pooled.configured && core.dialer().HasAddress(pooled.url, link.remote.ip);
         });
}

}  // namespace

void Handshake::BeginAccepted(LinkId id, const Endpoint& remote) {
  const Settings& settings = core_.settings();
  Link& link = core_.links().Add(id, remote, core_.now_ms());
  link.owes_greeting = true;
  if (settings.leaf_url.empty()) {
    Greet(link);
  } else {
    // The CONNECT tells whether the peer can take our leaf port. A server sends it at once.
    const uint64_t wait_ms = settings.tls ? 1000 : 250;
    core_.links().alarms().Set({Links::Due::kGreeting, id}, core_.now_ms() + wait_ms);
  }
  core_.Say(LogLevel::kInfo, link, "Route connection created");
  core_.links().AddStranger(link);
  // Whoever connects and says nothing must not keep out those who would. The reference has no such
  // limit but that of its file descriptors.
  if (Link* oldest = core_.links().StrangerBeyond(kStrangersMax)) OnTimeout(*oldest);
  if (settings.user.empty() && !settings.maps_certificates && !settings.checks_known_urls) return;
  const auto patience = static_cast<uint64_t>(settings.auth_timeout.count());
  core_.links().alarms().Set({Links::Due::kAuthentication, id}, core_.now_ms() + patience);
}

void Handshake::Greet(Link& link) {
  if (!std::exchange(link.owes_greeting, false)) return;
  const Settings& settings = core_.settings();
  core_.links().alarms().Clear({Links::Due::kGreeting, link.id});
  core_.SendTo(link, OwnInfo(settings, {.account = {},
                                        .compression = Name(settings.compression.mode),
                                        .apart = core_.apart(),
                                        .hides_leaf_port = link.hides_leaf_port}));
}

void Handshake::OnTimeout(Link& link) {
  Greet(link);
  core_.Say(LogLevel::kDebug, link, "Authentication Timeout");
  core_.SendError(link, "Authentication Timeout");
  closer_.Close(link, CloseReason::kAuthenticationTimeout);
}

void Handshake::BeginDialled(LinkId id, Dialer::Reached reached) {
  const Settings& settings = core_.settings();
  Target& target = reached.target;
  Link& link = core_.links().Add(id, std::move(reached.remote), core_.now_ms());
  link.dialled = true;
  link.solicited = true;
  link.configured = target.configured;
  link.url = std::move(target.url);
  link.has_url = true;
  // Our login may have changed since the target was chosen, or may not have existed then.
  if (!link.configured &&
      (link.url.has_user || (target.early_ends > 0 && !settings.user.empty()))) {
    link.url.has_user = link.url.has_password = true;
    link.url.user = settings.user;
    link.url.password = PasswordToSend(settings);
  }
  link.early_ends = target.early_ends;
  link.sought = std::move(target.sought);
  link.told_by = std::move(target.told_by);
  link.gossip_mode = target.gossip_mode;
  // Of us it has told whom it knew. If it is gone, others have come since, its own successor first.
  const bool teller_gone = !link.told_by.empty() && !IsMember(link.told_by);
  if (teller_gone && link.gossip_mode == proto::kGossipDisabled) {
    link.gossip_mode = proto::kGossipDefault;
  }
  link.account = std::move(target.account);
  core_.Say(LogLevel::kDebug, link, "Route connect msg sent");
  core_.SendTo(link, OwnConnect(settings, link.url));
  // Where nobody has configured the route, the other side must not take us in before we have seen
  // who it is.
  link.owes_info =
      WantsCompression(settings) || (link.account.empty() && core_.pooled()) || !link.configured;
  if (!link.owes_info) {
    core_.SendTo(link, OwnInfo(settings, {.account = link.account,
                                          .compression = Name(settings.compression.mode),
                                          .gossip_mode = link.gossip_mode,
                                          .configured = link.configured}));
  }
  core_.Say(LogLevel::kInfo, link, "Route connection created");
}

void Handshake::OnConnect(Link& link, const proto::RouteConnect& connect) {
  if (link.dialled) return core_.Do(Proceed{.link = link.id});
  link.user = connect.user;
  link.password = connect.pass;
  // It has been admitted, so only a reload checks this login.
  if (link.up()) return core_.Say(LogLevel::kDebug, link, "Login renewed");
  core_.links().alarms().Clear({Links::Due::kAuthentication, link.id});
  link.hides_leaf_port = !connect.lnoc && !connect.ln;
  Greet(link);
  link.connect = connect;
  if (authorization_.Check(link)) OnAuthorized(link);
}

void Handshake::OnPasswordChecked(Link& link, const PasswordChecked& event) {
  if (authorization_.OnChecked(link, event)) OnAuthorized(link);
}

void Handshake::OnAuthorized(Link& link) {
  const std::optional<proto::RouteConnect> connect = std::exchange(link.connect, std::nullopt);
  if (!connect || !MayConnect(link, *connect)) return;
  link.connect_came = true;
  core_.Do(Proceed{.link = link.id});
}

/// Source: reference processConnect, processRouteConnect.
bool Handshake::MayConnect(Link& link, const proto::RouteConnect& connect) {
  if (!connect.lang.empty()) {
    // The reference says it once when it notices and once when its parser gives up.
    const std::string text = "attempted to connect to route port";
    link.afterwards.push_back({.level = LogLevel::kError, .link = link.id, .text = text});
    closer_.Refuse(link, text, CloseReason::kIncorrectPort);
    return false;
  }
  if (!connect.gateway.empty()) {
    closer_.Refuse(
        link,
        "Rejecting connection from gateway " + GoQuote(connect.gateway) + " on the Route port",
        CloseReason::kWrongGateway);
    return false;
  }
  return name_.Agree(link, connect);
}

void Handshake::ReloadAuthorization() {
  const bool checks_all = core_.settings().maps_certificates || core_.settings().checks_known_urls;
  for (auto& [id, link] : core_.links().all()) {
    if (link.closing() || link.dialled) continue;
    // This server would send the new password to a configured address anyway, so closing a route
    // from there protects nothing, and splits the cluster until the peer has reloaded too.
    if (!checks_all && link.up() && IsFromConfiguredPeer(core_, link)) continue;
    if ((link.connect_came || link.connect) && authorization_.Check(link)) OnAuthorized(link);
  }
}

void Handshake::RenewLogins() {
  const Settings& settings = core_.settings();
  for (auto& [id, link] : core_.links().all()) {
    if (!link.dialled || !link.up() || !link.url.has_user) continue;
    if (!link.configured) {
      link.url.user = settings.user;
      link.url.password = PasswordToSend(settings);
    }
    // A nats-server checks it immediately, and has no alternate password.
    if (link.info.martlet_checks != 0) core_.SendTo(link, OwnConnect(settings, link.url));
  }
}

bool Handshake::OnInfo(Link& link, const proto::RouteInfo& info) {
  if (!link.dialled && !link.connect_came) {
    Greet(link);
    authorization_.Violate(link, "");
    return false;
  }
  // Two without one would be the same server.
  if (info.server_id.empty()) {
    closer_.Refuse(link, "Rejecting connection, its INFO has no server_id",
                   CloseReason::kProtocolViolation);
    return false;
  }
  if (!IsWanted(link, info)) return false;
  if (info.server_id == core_.settings().server_id) {
    link.peer_id = info.server_id;  // what follows the loss of it depends on this
    closer_.Close(link, CloseReason::kDuplicateRoute);
    return false;
  }
  if (info.cluster == ClusterName::kReserved) {
    closer_.Close(link, CloseReason::kClusterNameConflict);
    return false;
  }
  if (!name_.Agree(link, info)) return false;
  if (!link.dialled && info.server_name == core_.settings().server_name) {
    core_.Say(LogLevel::kError, link,
              "Remote server has a duplicate name: " + GoQuote(info.server_name));
    closer_.Close(link, CloseReason::kDuplicateServerName);
    return false;
  }
  if (!std::exchange(link.negotiated, true)) {
    const RouteCompression::Outcome outcome = compression_.Negotiate(link, info);
    if (outcome == RouteCompression::Outcome::kAnotherInfoComes) {
      core_.Do(Proceed{.link = link.id});
    }
    if (outcome != RouteCompression::Outcome::kPlain) return false;
  }
  return LearnPeer(link, info);
}

/// Whether it is the server that was looked for, or one that is welcome all the same. False: the
/// link has been closed, and is not dialled again.
bool Handshake::IsWanted(Link& link, const proto::RouteInfo& info) {
  if (link.sought.empty()) return true;
  // Gossip about a server and its successor may come in either order, and makes only one dial.
  if (info.server_id != link.sought && missing_.IsAnnouncedAt(info.server_id, link.url)) {
    lost_.Remove(link.sought);
    missing_.Remove(std::exchange(link.sought, info.server_id));
  }
  const bool another = info.server_id != link.sought;
  const bool by_memory = link.dialled && !link.configured;
  if (!another && !(by_memory && info.martlet_apart)) return true;
  lost_.Remove(link.sought);
  if (!by_memory) {
    // Nobody has been told of this one and us.
    if (link.gossip_mode == proto::kGossipDisabled) link.gossip_mode = proto::kGossipOverride;
    return true;
  }
  link.no_redial = true;
  if (!another) {
    core_.Say(LogLevel::kDebug, link,
              "Server " + GoQuote(info.server_id) + " was taken out of the cluster");
  } else if (!IsMember(info.server_id) || !missing_.TellMisled(link.sought, info.server_name)) {
    core_.Say(
        LogLevel::kDebug, link,
        "Server " + GoQuote(link.sought) + " is not here any more, but " + GoQuote(info.server_id));
  }
  closer_.Close(link, CloseReason::kClientClosed);
  return false;
}

bool Handshake::IsMember(const std::string& server_id) {
  const Peer* peer = core_.peers().Find(server_id);
  return server_id == core_.settings().server_id || (peer != nullptr && peer->known());
}

/// False: it has been closed.
bool Handshake::LearnPeer(Link& link, proto::RouteInfo info) {
  link.peer_id = info.server_id;
  link.peer_name = info.server_name;
  if (info.ip.empty()) info.ip = RouteUrl(link.remote.ip, info.port);
  if (!link.has_url) {
    // Nothing can be dialled at "any address".
    const std::string text = IsAnyAddress(info.host) ? info.ip : RouteUrl(info.host, info.port);
    std::optional<base::Url> url = base::ParseUrl(text);
    if (!url) {
      core_.Say(LogLevel::kError, link, "Error parsing URL from INFO: parse " + GoQuote(text));
      closer_.Close(link, CloseReason::kParseError);
      return false;
    }
    link.url = WithOwnUser(core_.settings(), *std::move(url), info);
    link.has_url = true;
  }
  if (link.dialled) {
    // What a peer says of its own choice is another connection's matter; gossip tells ours.
    info.route_account = link.account;
  } else {
    link.account = info.route_account;
    // A nats-server does not tell, but mostly has another mode where it heard of us by gossip.
    link.wanted_there = info.martlet_checks != 0 ? info.martlet_configured
                                                 : info.gossip_mode == proto::kGossipDefault;
  }
  info.nonce.clear();
  link.info = std::move(info);
  return true;
}

}  // namespace martlet::cluster
