#include "cluster/route_failures.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cluster/route_url.h"

namespace martlet::cluster {
namespace {

constexpr size_t kErrorBytesMax = 256;

std::string SoftwareOf(const proto::RouteInfo& info) {
  if (info.martlet_checks == 0) return "nats-server " + info.version;
  return "Martlet " + info.martlet_version;
}

}  // namespace

bool RouteFailures::IsOutdated(const Entry& entry, uint64_t now_ms) const {
  return now_ms > entry.last_ms + kKeptMs && !core_.dialer().IsConfigured(entry.url);
}

RouteFailures::Entry* RouteFailures::EntryOf(const base::Url& url) {
  const bool is_configured = core_.dialer().IsConfigured(url);
  if (entries_.size() >= kMax && !entries_.contains(url.host)) {
    std::erase_if(entries_,
                  [&](const auto& one) { return IsOutdated(one.second, core_.now_ms()); });
    if (entries_.size() >= kMax && !is_configured) return nullptr;
  }
  Entry& entry = entries_[url.host];
  if (is_configured || !core_.dialer().IsConfigured(entry.url)) entry.url = url;
  return &entry;
}

void RouteFailures::Fail(Entry& entry, std::string_view error) {
  if (entry.error.empty() || IsOutdated(entry, core_.now_ms())) entry.since_ms = core_.now_ms();
  entry.last_ms = core_.now_ms();
  entry.error = error.substr(0, kErrorBytesMax);
}

void RouteFailures::OnDialFailed(const Target& target, const std::string& error) {
  Entry* const entry = EntryOf(target.url);
  if (entry == nullptr) return;
  Fail(*entry, error);
  const auto announced = missing_.all().find(target.sought);
  if (announced == missing_.all().end() || entry->peer_id == target.sought) return;
  entry->peer_id = target.sought;
  entry->name = announced->second.name;
  entry->was_up = false;
}

void RouteFailures::OnReached(const Link& link) {
  Entry* const entry = EntryOf(link.url);
  if (entry == nullptr) return;
  entry->peer_id = link.peer_id;
  entry->name = link.peer_name;
}

void RouteFailures::OnUp(const Link& link) {
  for (auto& [address, entry] : entries_) {
    // A server without a configured name has another one after a restart.
    const bool is_there = entry.peer_id == link.peer_id || entry.name == link.peer_name ||
                          LeadsTo(entry.url, link.info);
    if (!is_there) continue;
    entry = {.url = entry.url, .peer_id = link.peer_id, .name = link.peer_name, .was_up = true};
  }
}

void RouteFailures::OnLinkFailed(const Link& link, std::string_view cause) {
  const Peer* const peer = link.up() || link.was_up ? core_.peers().Find(link.peer_id) : nullptr;
  std::optional<base::Url> url = link.dialled ? std::optional(link.url) : std::nullopt;
  if (!url && peer != nullptr) url = base::ParseUrl(peer->info.ip);
  Entry* const entry = url ? EntryOf(*url) : nullptr;
  if (entry == nullptr || std::exchange(entry->failed_link, link.id) == link.id) return;
  // Its other connections stay, so this one was spare, or is replaced.
  if (peer != nullptr && peer->Links().size() > 1) return;
  if (peer != nullptr) OnUp(link);  // what failed while it was connected, as duplicates do, is past
  Fail(*entry, cause);
  if (peer == nullptr) return;
  entry->failed_link = link.id;
  entry->peer_id = link.peer_id;
  entry->name = link.peer_name;
  entry->was_up = true;
}

std::vector<MemberView> RouteFailures::Members(uint64_t now_ms) const {
  using State = MemberView::State;
  std::vector<MemberView> members;
  const auto add = [&](MemberView member) {
    const auto is_same = [&](const MemberView& one) {
      return !member.id.empty() && (one.id == member.id || one.name == member.name);
    };
    if (member.id == core_.settings().server_id || std::ranges::any_of(members, is_same)) return;
    members.push_back(std::move(member));
  };
  for (const auto& [id, peer] : core_.peers().all()) {
    if (!peer.known()) continue;
    const std::optional<base::Url> url = base::ParseUrl(peer.info.ip);
    members.push_back({.id = id,
                       .name = peer.info.server_name,
                       .address = url ? url->host : std::string(),
                       .software = SoftwareOf(peer.info),
                       .state = peer.leaving ? State::kLeaving : State::kConnected});
  }
  for (const auto& [id, missing] : missing_.all()) {
    if (missing.leads_to.empty()) continue;
    add({.id = id,
         .name = missing.name,
         .address = missing.address,
         .state = State::kUnreachable,
         .error = "it leads to " + missing.leads_to});
  }
  for (const bool configured : {true, false}) {
    for (const auto& [address, entry] : entries_) {
      if (entry.error.empty() || IsOutdated(entry, now_ms) ||
          core_.dialer().IsOwnRoute(entry.url) ||
          core_.dialer().IsConfigured(entry.url) != configured) {
        continue;
      }
      // Such an address was configured once, and a reload has removed it.
      if (!configured && entry.peer_id.empty()) continue;
      // The others still have a server that they announce again.
      const bool is_gone = entry.was_up && !missing_.all().contains(entry.peer_id);
      add({.id = entry.peer_id,
           .name = entry.name,
           .address = address,
           .state = configured ? State::kMissing
                    : is_gone  ? State::kLost
                               : State::kUnreachable,
           .error = entry.error,
           .failing_ms = now_ms - std::min(now_ms, entry.since_ms)});
    }
  }
  return members;
}

void RouteFailures::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  for (const auto& [address, entry] : entries_) {
    const handover::Writer::Group one(out);
    ExportUrl(entry.url, out);
    out.Text(entry.peer_id);
    out.Text(entry.name);
    out.Text(entry.error);
    out.Number(entry.since_ms);
    out.Number(entry.last_ms);
    out.Flag(entry.was_up);
  }
}

void RouteFailures::Import(handover::Reader& in, const TimeShift& times) {
  for (handover::Reader all = in.Group(); all.more();) {
    handover::Reader fields = all.Group();
    const base::Url url = ImportUrl(fields);
    entries_[url.host] = {.url = url,
                          .peer_id = std::string(fields.Text()),
                          .name = std::string(fields.Text()),
                          .error = std::string(fields.Text()),
                          .since_ms = times.ReadPast(fields),
                          .last_ms = times.ReadPast(fields),
                          .was_up = fields.Flag()};
  }
}

}  // namespace martlet::cluster
