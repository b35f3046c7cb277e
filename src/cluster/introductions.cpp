#include "cluster/introductions.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/net_address.h"
#include "base/url.h"

namespace martlet::cluster {
namespace {

constexpr uint64_t kKeptAfterTellerMs = uint64_t{24} * 3'600'000;

// The oldest makes room.
void AddHost(const std::string& host, std::vector<std::string>& hosts) {
  constexpr size_t kNameBytesMax = 253;
  if (base::IsWildcardHost(host) || base::IsLoopback(host) || host.size() > kNameBytesMax ||
      std::ranges::count(hosts, host) != 0) {
    return;
  }
  if (hosts.size() == Introductions::kHostsMax) hosts.erase(hosts.begin());
  hosts.push_back(host);
}

std::string AnnouncedHost(const proto::RouteInfo& info) {
  const std::optional<base::Url> url = base::ParseUrl(info.ip);
  return url ? url->hostname() : "";
}

}  // namespace

// What others tell -------------------------------------------------------------------------------

/// Null: there is no room.
Introductions::Told* Introductions::Keep(const Link& teller) {
  if (heard_.size() >= kTellersMax && !heard_.contains(teller.peer_id)) {
    const auto oldest =
        std::ranges::min_element(heard_, {}, [](const auto& one) { return one.second.until_ms; });
    if (oldest->second.until_ms == UINT64_MAX) return nullptr;
    heard_.erase(oldest);
  }
  Told& told = heard_[teller.peer_id];
  told.address = IsLocal(teller.remote.ip) ? "" : teller.remote.ip;
  told.until_ms = UINT64_MAX;
  return &told;
}

void Introductions::OnList(const Link& teller, const proto::RouteInfo& info) {
  Told* const told = Keep(teller);
  if (told == nullptr) return;
  // The peer may have missed ours, while it ran an earlier release.
  if (!std::exchange(told->is_list, true)) sent_[teller.peer_id].hosts.reset();
  told->hosts.clear();
  for (const std::string& host : info.martlet_hosts) AddHost(host, told->hosts);
  // A server that has restarted has another id.
  std::erase_if(heard_, [address = told->address](const auto& one) {
    return one.second.until_ms != UINT64_MAX && one.second.address == address;
  });
  has_changed_ = true;
  if (info.martlet_narrowed) has_doubts_ = doubts_gossip_ = true;
}

void Introductions::OnGossip(const Link& teller, const proto::RouteInfo& info) {
  if (!core_.settings().is_guarded || info.server_id.empty()) return;
  Told* const told = Keep(teller);
  if (told != nullptr && !told->is_list) AddHost(AnnouncedHost(info), told->hosts);
}

// A listed server needs no announcement, and the address of a pod soon belongs to another.
void Introductions::OnClosed(const Link& link) {
  if (!link.was_up) return;
  has_changed_ = true;
  ForgetGone();
  if (!link.configured && !IsListed(link)) return;
  for (auto& [id, told] : heard_) {
    if (!told.is_list) std::erase(told.hosts, link.remote.ip);
  }
}

void Introductions::ForgetGone() {
  const auto is_gone = [&](const std::string& id) {
    const Peer* const peer = core_.peers().Find(id);
    return peer == nullptr || !peer->known();
  };
  std::erase_if(sent_, [&](const auto& one) { return is_gone(one.first); });
  for (auto& [id, told] : heard_) {
    if (!is_gone(id)) {
      told.until_ms = UINT64_MAX;
    } else if (told.until_ms == UINT64_MAX) {
      told.is_list = false;
      told.until_ms = core_.now_ms() + kKeptAfterTellerMs;
    }
  }
  std::erase_if(heard_, [&](const auto& one) { return one.second.until_ms <= core_.now_ms(); });
}

Guests Introductions::guests() const {
  Guests guests;
  for (const base::Url& route : core_.settings().routes) guests.listed.push_back(route.hostname());
  for (const auto& [id, told] : heard_) {
    if (told.until_ms <= core_.now_ms()) continue;
    std::vector<std::string>& hosts = guests.announced[told.address];
    hosts.insert(hosts.end(), told.hosts.begin(), told.hosts.end());
  }
  std::set<std::string> connected;
  for (const auto& [id, link] : core_.links().all()) {
    if (link.up()) connected.insert(link.remote.ip);
  }
  guests.connected.assign(connected.begin(), connected.end());
  return guests;
}

// What this server tells -------------------------------------------------------------------------

bool Introductions::IsLocal(const std::string& address) const {
  return base::IsLoopback(address) || std::ranges::count(core_.settings().own_ips, address) != 0;
}

bool Introductions::IsOwnChoice(const Link& link) const {
  return link.dialled && link.configured && core_.dialer().IsConfigured(link.url);
}

bool Introductions::IsListed(const Link& link) const {
  return IsOwnChoice(link) || IsListed(link.remote.ip);
}

bool Introductions::IsListed(const std::string& address) const {
  return std::ranges::any_of(core_.settings().routes, [&](const auto& route) {
    return core_.dialer().HasAddress(route, address);
  });
}

// Never what a connected server has said, or two could keep each other's guests for ever.
std::vector<std::string> Introductions::Vouched() const {
  std::vector<std::string> hosts;
  for (const auto& [id, told] : heard_) {
    if (told.until_ms == UINT64_MAX || !(told.address.empty() || IsListed(told.address))) continue;
    for (const std::string& host : told.hosts) AddHost(host, hosts);
  }
  // A name still counts while its server is cut off, and follows it to a new address.
  for (const base::Url& route : core_.settings().routes) AddHost(route.hostname(), hosts);
  for (const auto& [id, peer] : core_.peers().all()) {
    const auto is_first_hand = [&](const auto& slot) {
      const Link& link = core_.links().at(slot.second);
      return !core_.settings().is_guarded || IsLocal(link.remote.ip) || IsListed(link) ||
             (link.configured && core_.dialer().IsConfigured(link.url));
    };
    if (!std::ranges::any_of(peer.slots, is_first_hand)) continue;
    for (const auto& [slot, link] : peer.slots) AddHost(core_.links().at(link).remote.ip, hosts);
    AddHost(AnnouncedHost(peer.info), hosts);
  }
  return hosts;
}

void Introductions::Tell() {
  const bool is_guarded = core_.settings().is_guarded;
  // No timer is needed: a list is passed on only while its server is dialled again and again.
  has_changed_ |= std::ranges::any_of(
      heard_, [&](const auto& one) { return one.second.until_ms <= core_.now_ms(); });
  if (!std::exchange(has_changed_, false) || core_.stopped()) return;
  if (!is_guarded && heard_.empty()) return;
  ForgetGone();
  const bool has_narrowed = std::exchange(has_narrowed_, false);
  const std::vector<std::string> hosts = Vouched();
  std::string line;
  proto::WriteIntroductions(hosts, has_narrowed, line);
  for (const auto& [id, peer] : core_.peers().all()) {
    const auto heard = heard_.find(id);
    const bool is_wanted = is_guarded || (heard != heard_.end() && heard->second.is_list);
    if (!is_wanted || !peer.known() || peer.info.martlet_checks == 0) continue;
    Sent& sent = sent_[id];
    // The last list may have been lost with its link.
    if (core_.links().FindOpen(sent.link) == nullptr) sent = {.link = peer.AnyLink(), .hosts = {}};
    if (!has_narrowed && sent.hosts == hosts) continue;
    sent.hosts = hosts;
    core_.SendTo(core_.links().at(sent.link), line);
  }
}

// Fewer guests -----------------------------------------------------------------------------------

bool Introductions::Reload(const Settings& before) {
  const Settings& settings = core_.settings();
  has_changed_ = true;
  if (!settings.is_guarded) return false;
  const auto is_still_listed = [&](const base::Url& route) {
    return std::ranges::count(settings.routes, route.hostname(), &base::Url::hostname) != 0;
  };
  if (before.is_guarded && std::ranges::all_of(before.routes, is_still_listed)) return false;
  // Gossip about a listed server would otherwise outlive its place in the list.
  for (auto& [id, told] : heard_) {
    if (told.is_list) continue;
    if (!before.is_guarded) told.hosts.clear();
    for (const base::Url& route : before.routes) {
      if (!is_still_listed(route)) std::erase(told.hosts, route.hostname());
    }
  }
  has_narrowed_ = has_doubts_ = doubts_gossip_ = true;
  return true;
}

void Introductions::OnUp(const Link& link) {
  if (doubts_gossip_ && link.dialled && !IsLocal(link.remote.ip) && !IsOwnChoice(link))
    doubtful_.insert(link.remote.ip);
}

std::vector<std::string> Introductions::TakeDoubtful() {
  std::set<std::string> addresses = std::exchange(doubtful_, {});
  const bool doubts_all = std::exchange(has_doubts_, false);
  if (!core_.settings().is_guarded) return {};
  if (!doubts_all) return {addresses.begin(), addresses.end()};
  for (const auto& [id, link] : core_.links().all()) {
    if (!link.closing() && !IsLocal(link.remote.ip) && !IsOwnChoice(link))
      addresses.insert(link.remote.ip);
  }
  return {addresses.begin(), addresses.end()};
}

void Introductions::Expel(const std::string& address, const std::string& why) {
  has_doubts_ = true;  // it may have announced others while it was being judged
  for (auto& [id, link] : core_.links().all()) {
    if (link.closing() || link.remote.ip != address || IsOwnChoice(link)) continue;
    link.no_redial = !link.configured;
    core_.SendError(link, why);
    closer_.Close(link, proto::CloseReason::kAuthenticationFailure);
  }
}

// An upgrade -------------------------------------------------------------------------------------

void Introductions::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const auto& [id, told] : heard_) {
    const handover::Writer::Group one(out);
    out.Text(id);
    out.Text(told.address);
    out.Texts(told.hosts);
    out.Flag(told.is_list);
    out.Number(told.until_ms);
  }
}

void Introductions::Import(handover::Reader& in, const TimeShift& times) {
  for (handover::Reader all = in.Group(); all.more() && heard_.size() < kTellersMax;) {
    handover::Reader fields = all.Group();
    Told& told = heard_[std::string(fields.Text())];
    told.address = fields.Text();
    for (const std::string& host : fields.Texts()) AddHost(host, told.hosts);
    told.is_list = fields.Flag();
    told.until_ms = times.Read(fields);
  }
}

}  // namespace martlet::cluster
