#include "cluster/mesh_state.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/go_text.h"
#include "cluster/own_info.h"
#include "cluster/route_url.h"

namespace martlet::cluster {
namespace {

using base::LogLevel;
using proto::CloseReason;

constexpr uint64_t kAfterGivingUpMs = 1000;
// An attempt that took so long was not refused: the network failed.
constexpr uint64_t kTimedOutMs = 900;

bool Contains(const std::vector<base::Url>& urls, const base::Url& wanted) {
  return std::any_of(urls.begin(), urls.end(),
                     [&](const base::Url& url) { return SameUrl(url, wanted); });
}

std::string CauseOfEnd(const Link& link, CloseReason reason) {
  if (!link.port_of.empty()) return "that port is for " + std::string(link.port_of);
  if (reason == CloseReason::kClientClosed) return "it closed the connection";
  return "the connection ended with " + std::string(proto::Name(reason));
}

}  // namespace

Mesh::State::State(Settings settings, uint64_t seed)
    : core_(std::move(settings), seed),
      lost_(core_),
      missing_(core_),
      failures_(core_, missing_),
      gossip_(core_, missing_),
      urls_(core_),
      repair_(core_),
      audit_(core_, gossip_, missing_),
      closer_(core_, gossip_, urls_, repair_, audit_, lost_),
      redial_(core_),
      wrong_port_(core_, closer_),
      name_(core_, closer_),
      compression_(core_, closer_),
      accounts_(core_, closer_, repair_),
      duplicates_(core_, closer_),
      registration_(core_, closer_, duplicates_, accounts_),
      handshake_(core_, closer_, name_, compression_, lost_, missing_),
      isolation_(core_, closer_, lost_),
      introductions_(core_, closer_),
      readiness_(core_, repair_),
      stream_host_(core_) {}

void Mesh::State::Start() {
  const Settings& settings = core_.settings();
  if (settings.awaits_mesh) readiness_.Await();
  stream_host_.Start();
  core_.DialRoutes(settings.routes, settings.pinned_accounts, true);
}

void Mesh::State::End() {
  for (const auto& [target, error] : core_.dialer().TakeFailures())
    failures_.OnDialFailed(target, error);
  if (core_.suspended()) return;
  introductions_.Tell();
  stream_host_.Check();
  readiness_.Check();
  urls_.TellChanges();
}

// Attempts to connect ----------------------------------------------------------------------------

void Mesh::State::On(const Resolved& event) {
  core_.dialer().OnResolved(event, core_.now_ms(), core_.out());
  introductions_.OnChange();
  RememberGivenUp();
}

void Mesh::State::On(const DialFailed& event) {
  core_.dialer().OnDialFailed(event, core_.now_ms(), core_.out());
  RememberGivenUp();
}

void Mesh::State::RememberGivenUp() {
  for (const auto& [target, took_ms] : core_.dialer().TakeGivenUp()) {
    const uint64_t delay_ms = kAfterGivingUpMs - std::min(kAfterGivingUpMs, took_ms);
    const Peer* peer = core_.peers().Find(target.sought);
    if (peer != nullptr && peer->known()) {
      if (took_ms >= kTimedOutMs) repair_.TrySoon(*peer);
    } else if (target.account.empty()) {
      lost_.Add(target.sought, target.url, !target.first, delay_ms);
    }
  }
}

void Mesh::State::On(const Dialed& event) {
  std::optional<Dialer::Reached> reached = core_.dialer().OnDialed(event.dial);
  if (!reached || core_.stopped()) return;
  if (reached->target.configured && !core_.dialer().IsConfigured(reached->target.url)) {
    return core_.Do(Close{.link = event.link, .reason = CloseReason::kClientClosed});
  }
  handshake_.BeginDialled(event.link, *std::move(reached));
}

// What comes on a link ---------------------------------------------------------------------------

void Mesh::State::On(const Accepted& event) {
  if (core_.stopped()) {
    return core_.Do(Close{.link = event.link, .reason = CloseReason::kServerShutdown});
  }
  handshake_.BeginAccepted(event.link, event.remote);
}

void Mesh::State::On(const ConnectCame& event) {
  Link* link = core_.links().FindOpen(event.link);
  if (link == nullptr) return;
  if (event.tls != nullptr) link->tls = event.tls;
  handshake_.OnConnect(*link, event.connect);
}

void Mesh::State::On(const PasswordChecked& event) {
  if (Link* link = core_.links().FindOpen(event.link)) handshake_.OnPasswordChecked(*link, event);
}

void Mesh::State::On(const InfoCame& event) {
  Link* link = core_.links().FindOpen(event.link);
  if (link == nullptr || link->phase == Link::Phase::kWaiting) return;
  if (!link->up()) return OnFirstInfo(*link, event.info);
  OnLaterInfo(*link, event.info);
  if (!link->closing()) core_.Do(Proceed{.link = event.link});
}

void Mesh::State::OnFirstInfo(Link& link, const proto::RouteInfo& info) {
  if (wrong_port_.Detect(link, info)) return;
  const bool known = handshake_.OnInfo(link, info);
  if (link.dialled && !link.peer_id.empty()) {
    readiness_.OnReached(link);
    failures_.OnReached(link);
    stream_host_.OnReached(link);
  }
  if (!known) return;
  if (core_.apart() && !link.wanted_there) return isolation_.Refuse(link);
  Admit(link);
}

/// On a link that is up. Source: docs/internals/spec/route-protocol.md section 3, "Classification".
void Mesh::State::OnLaterInfo(Link& link, const proto::RouteInfo& info) {
  if (!info.route_acc_add_reqid.empty()) return accounts_.OnInfo(link, info);
  if (info.martlet_members != 0) return audit_.OnSum(link, info);
  if (info.martlet_introduces) {
    if (info.martlet_narrowed && core_.settings().is_guarded) ForgetHearsay();
    return introductions_.OnList(link, info);
  }
  if (!info.martlet_compression.empty()) return compression_.OnChange(link, info);
  if (!info.martlet_streams.empty() || !info.martlet_notice.empty()) {
    return stream_host_.OnInfo(link, info);
  }
  if (!info.gateway.empty()) return OnGatewayNews(link, info);
  if (info.server_id == link.peer_id) return OnPeerChanged(link, info);
  if (!gossip_.Learn(link, info)) return closer_.Close(link, CloseReason::kClusterNameConflict);
  introductions_.OnGossip(link, info);
}

void Mesh::State::OnGatewayNews(const Link& link, const proto::RouteInfo& info) {
  if (core_.settings().gateway_url.empty()) {
    core_.Say(LogLevel::kError, "Received information about gateway " +
                                    base::GoQuote(info.gateway) + " from " + link.peer_id +
                                    ", but gateway is not configured");
  } else if (info.gateway_cmd != proto::kGatewayGossip) {
    core_.Say(LogLevel::kError, "Unknown command " + std::to_string(info.gateway_cmd) +
                                    " from server " + link.peer_id);
  } else {
    gateway_news_.push_back({info.gateway, info.gateway_urls});
  }
}

/// The peer tells of itself.
void Mesh::State::OnPeerChanged(Link& link, const proto::RouteInfo& info) {
  if (!name_.Agree(link, info)) return;
  Peer* peer = core_.peers().Find(link.peer_id);
  if (peer == nullptr) return;
  if (info.ldm) {
    peer->leaving = true;
    return urls_.Remove(*peer);
  }
  if (info.martlet_checks != 0) LearnAddresses(link, *peer, info);
  if (info.import == link.info.import && info.exports == link.info.exports) return;
  link.info.import = peer->info.import = info.import;
  link.info.exports = peer->info.exports = info.exports;
  accounts_.Reassign(link, *peer);
}

/// A reload there may have changed them.
void Mesh::State::LearnAddresses(Link& link, Peer& peer, const proto::RouteInfo& info) {
  peer.info.gateway_url = info.gateway_url;
  if (info.host != peer.info.host || info.port != peer.info.port) {
    peer.info.host = info.host;
    peer.info.port = info.port;
    peer.info.ip = info.ip.empty() ? RouteUrl(link.remote.ip, info.port) : info.ip;
  }
  if (info.connect_urls == peer.info.connect_urls &&
      info.ws_connect_urls == peer.info.ws_connect_urls) {
    return;
  }
  link.info.connect_urls = peer.info.connect_urls = info.connect_urls;
  link.info.ws_connect_urls = peer.info.ws_connect_urls = info.ws_connect_urls;
  if (peer.known()) urls_.Replace(link, peer);  // else they are counted when it is
}

void Mesh::State::On(const ErrorCame& event) {
  Link* link = core_.links().Find(event.link);
  if (link == nullptr) return;
  if (link->port_of.empty()) failures_.OnLinkFailed(*link, "it answered " + event.text);
  if (!link->port_of.empty()) return wrong_port_.Tell(*link, event.text);
  redial_.OnError(*link, event.text);
}

void Mesh::State::On(const PongCame& event) {
  Link* link = core_.links().FindOpen(event.link);
  if (link == nullptr) return;
  if (!link->port_of.empty()) {
    wrong_port_.Tell(*link, "");
    return closer_.Close(*link, CloseReason::kIncorrectPort);
  }
  link->answered = link->up();
  duplicates_.OnPong(*link);
  gossip_.OnPong(*link);
  if (!std::exchange(link->dial_next, false)) return;
  core_.Dial(Target{.url = link->url,
                    .configured = link->configured,
                    .account = {},
                    .gossip_mode = link->gossip_mode,
                    .sought = link->peer_id},
             0);
}

void Mesh::State::On(const RoundTrip& event) {
  if (Link* link = core_.links().FindOpen(event.link)) compression_.OnRoundTrip(*link, event.time);
}

void Mesh::State::On(const LinkClosed& event) {
  Link* link = core_.links().Find(event.link);
  if (link == nullptr) return;
  failures_.OnLinkFailed(*link, CauseOfEnd(*link, event.reason));
  Link* newcomer = duplicates_.FreePlaceOf(*link);
  closer_.OnClosed(*link, event.reason);
  introductions_.OnClosed(*link);
  if (!core_.stopped()) redial_.OnClosed(*link, event.reason);
  core_.links().Erase(event.link);
  if (newcomer != nullptr) Admit(*newcomer);
}

// A link that comes up ---------------------------------------------------------------------------

void Mesh::State::Admit(Link& link) {
  registration_.Admit(link);
  introductions_.OnChange();
  if (link.up()) OnUp(link);
}

void Mesh::State::OnUp(Link& link) {
  Peer& peer = core_.peers().Get(link.peer_id);
  core_.set_apart(false);  // others have let it in again
  missing_.Remove(link.peer_id);
  failures_.OnUp(link);
  introductions_.OnUp(link);
  if (readiness_.awaited()) core_.Ping(link);
  if (lost_.OnUp(link) && link.dialled && link.account.empty() && !link.no_pool && core_.pooled()) {
    // Until it was found again it was dialled for its pool alone.
    repair_.DialAccounts(peer, SeekAgain(link.url, link.peer_id));
  }
  if (!link.account.empty()) {
    if (core_.peers().DedicatedTo(link.account) > 1) gossip_.Announce(link);
    return repair_.Check(peer);
  }
  const bool first = peer.slots.size() == 1;
  if (first) {
    audit_.Begin(link);
    if (core_.peers().known() > 1) gossip_.Announce(link);
    urls_.Add(link, peer);
  }
  // The PONG shows that the peer takes us for what we say before there are more connections.
  if (!link.no_pool && link.dialled && peer.FreeSlot() >= 0) {
    link.dial_next = true;
    if (!link.forward) core_.Ping(link);
  }
  repair_.Check(peer);
}

// Timers -----------------------------------------------------------------------------------------

void Mesh::State::OnTimer() {
  if (core_.suspended()) return;
  while (const auto due = core_.links().alarms().TakeDue(core_.now_ms())) {
    Link* link = core_.links().FindOpen(due->second);
    if (link == nullptr) continue;
    if (due->first == Links::Due::kAuthentication) {
      handshake_.OnTimeout(*link);
    } else if (due->first == Links::Due::kGreeting) {
      handshake_.Greet(*link);
    } else if (Link* newcomer = duplicates_.OnTimeout(*link)) {
      Admit(*newcomer);
    }
  }
  accounts_.OnTimer();
  repair_.OnTimer();
  audit_.OnTimer();
  lost_.OnTimer();
  urls_.OnTimer();
  core_.dialer().OnTimer(core_.now_ms(), core_.out());
  RememberGivenUp();
}

uint64_t Mesh::State::NextTimer() {
  if (core_.suspended()) return UINT64_MAX;
  return std::min({core_.dialer().NextTimer(), lost_.NextTimer(), core_.links().alarms().next(),
                   repair_.NextTimer(), audit_.NextTimer(), accounts_.NextTimer(),
                   stream_host_.NextTimer(), urls_.NextTimer()});
}

// A change of the configuration, and the end -----------------------------------------------------

// A server that is no longer admitted may have told of those that this one would dial.
void Mesh::State::ForgetHearsay() {
  core_.dialer().ForgetGossip(core_.out());
  lost_.Clear();
}

/// Source: docs/internals/spec/cluster-behaviour.md section 11; reference clusterOption,
/// routesOption.
void Mesh::State::Reload(Settings new_settings) {
  const Settings before = core_.ReplaceSettings(std::move(new_settings));
  if (core_.stopped()) return;
  const Settings& settings = core_.settings();
  name_.Reload(before);
  if (settings.compression.mode != before.compression.mode) compression_.Reload();
  CloseRemovedRoutes(before);
  isolation_.Reload(before);
  if (introductions_.Reload(before)) ForgetHearsay();
  // A peer that is no longer listed may have stayed with an earlier password.
  const bool routes_differ = !std::ranges::equal(settings.routes, before.routes, SameUrl);
  if (routes_differ || settings.user != before.user || settings.password != before.password ||
      settings.alternate_password != before.alternate_password ||
      settings.maps_certificates != before.maps_certificates || settings.checks_known_urls ||
      before.checks_known_urls) {
    handshake_.ReloadAuthorization();
  }
  if (!settings.alternate_password.empty() &&
      (settings.password != before.password || routes_differ)) {
    handshake_.RenewLogins();
  }
  if (settings.import != before.import || settings.exports != before.exports) ReloadPermissions();
  // The reference tells new addresses to whoever connects next. Its servers do not listen here,
  // either.
  const bool for_clients = settings.client_urls != before.client_urls;
  if (for_clients) urls_.OnOwnChanged();
  if (for_clients || settings.advertise_host != before.advertise_host ||
      settings.advertise_port != before.advertise_port ||
      settings.gateway_url != before.gateway_url) {
    gossip_.TellOwnInfo(false);
  }
  accounts_.Reload(before);
  std::vector<base::Url> added;
  for (const base::Url& route : settings.routes) {
    if (!Contains(before.routes, route)) added.push_back(route);
  }
  core_.DialRoutes(added, settings.pinned_accounts, true);
}

void Mesh::State::CloseRemovedRoutes(const Settings& before) {
  for (const base::Url& removed : before.routes) {
    if (Contains(core_.settings().routes, removed)) continue;
    // A route that only has another login is not removed.
    const std::vector<base::Url>& routes = core_.settings().routes;
    const auto successor = std::ranges::find(routes, removed.host, &base::Url::host);
    for (auto& [id, link] : core_.links().all()) {
      if (link.closing() || !link.has_url || !SameUrl(link.url, removed)) continue;
      if (successor != routes.end()) {
        link.url = *successor;
        continue;
      }
      link.no_redial = true;
      link.afterwards.push_back(
          {.level = LogLevel::kInfo, .link = 0, .text = "Removed route " + removed.Redacted()});
      closer_.Close(link, CloseReason::kRouteRemoved);
    }
  }
}

void Mesh::State::ReloadPermissions() {
  const std::string info = OwnInfo(core_.settings(), {.account = {}});
  for (auto& [id, link] : core_.links().all()) {
    if (!link.up()) continue;
    if (link.info.proto < 1) {
      closer_.Close(link, CloseReason::kRouteRemoved);
    } else {
      core_.SendTo(link, info);
    }
  }
}

void Mesh::State::EnterLameDuck() {
  urls_.LeaveOutOwn();
  gossip_.TellOwnInfo(true);
}

void Mesh::State::Stop() {
  core_.Stop();
  lost_.Clear();
  repair_.Stop();
  audit_.Stop();
  accounts_.Stop();
  for (auto& [id, link] : core_.links().all()) closer_.Close(link, CloseReason::kServerShutdown);
}

}  // namespace martlet::cluster
