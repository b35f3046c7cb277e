#include "cluster/registration.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"
#include "cluster/own_info.h"

namespace martlet::cluster {
namespace {

using base::GoQuote;
using base::LogLevel;
using proto::CloseReason;

}  // namespace

void Registration::Admit(Link& link) {
  const bool pool = link.info.route_pool_size > 0 && core_.pooled();
  if (!pool && !link.account.empty()) link.no_redial = true;
  link.no_pool = !pool;
  if (!link.account.empty() && !HasAccount(link.account)) {
    return Refuse(link, "Unable to lookup account " + GoQuote(link.account) + ": account missing",
                  CloseReason::kMissingAccount);
  }
  if (const std::string objection = Objection(link, pool); !objection.empty()) {
    return Refuse(link, objection, CloseReason::kProtocolViolation);
  }
  if (!pool) return AdmitUnpooled(link);
  if (!link.account.empty()) return AdmitDedicated(link);
  AdmitPooled(link);
}

bool Registration::HasAccount(const std::string& name) const {
  const auto& accounts = core_.settings().accounts;
  return accounts.empty() || std::find(accounts.begin(), accounts.end(), name) != accounts.end();
}

// The reference's parser says "duplicate" of all that was not registered.
void Registration::Refuse(Link& link, const std::string& text, CloseReason reason) {
  link.afterwards.push_back({.level = LogLevel::kDebug,
                             .link = link.id,
                             .text = "Detected duplicate remote route " + GoQuote(link.peer_id)});
  closer_.Refuse(link, text, reason);
}

std::string Registration::Objection(const Link& link, bool pool) const {
  const proto::RouteInfo& info = link.info;
  if (!pool && !link.account.empty()) {
    return "Not possible to have a dedicated route for account " + GoQuote(link.account) +
           " between those servers";
  }
  if (link.dialled || !pool) {
    if (info.route_pool_idx != 0) {
      return "Route pool index should not be set but is set to " +
             std::to_string(info.route_pool_idx);
    }
  } else if (info.route_pool_idx < 0 || info.route_pool_idx >= PoolSizeWith(info)) {
    return "Invalid route pool index: " + std::to_string(info.route_pool_idx) + " - pool size is " +
           std::to_string(info.route_pool_size);
  }
  if (!link.account.empty() && !core_.dedicated().contains(link.account)) {
    return "No route for account " + GoQuote(link.account);
  }
  return {};
}

int64_t Registration::PoolSizeWith(const proto::RouteInfo& info) const {
  return std::min(Peer::kPoolMax, std::max(core_.settings().pool_size, info.route_pool_size));
}

void Registration::AdmitDedicated(Link& link) {
  Peer& peer = core_.peers().Get(link.peer_id);
  const auto held = peer.dedicated.find(link.account);
  if (held != peer.dedicated.end()) {
    return duplicates_.Challenge(core_.links().at(held->second), link, true);
  }
  peer.dedicated.emplace(link.account, link.id);
  if (peer.info.server_id.empty()) {
    peer.info = link.info;
    peer.info.route_account.clear();
  }
  Register(link, peer, -1);
}

void Registration::AdmitUnpooled(Link& link) {
  Peer& peer = core_.peers().Get(link.peer_id);
  if (peer.known()) {
    return duplicates_.Challenge(core_.links().at(peer.AnyLink()), link, true);
  }
  peer.pool_size = 1;
  PutIntoSlot(link, peer, 0);
}

void Registration::AdmitPooled(Link& link) {
  Peer& peer = core_.peers().Get(link.peer_id);
  const bool known = peer.known();
  peer.pool_size = PoolSizeWith(link.info);  // a reload there may have changed it
  if (!known) {
    return PutIntoSlot(link, peer, link.info.route_pool_idx);  // 0 where we have dialled
  }
  if (link.dialled) {
    for (const auto& [slot, id] : peer.slots) {
      core_.links().at(id).BecomeSolicited(link.url, link.configured);
    }
    const int64_t slot = peer.FreeSlot();
    if (slot >= 0) return PutIntoSlot(link, peer, slot);
    core_.Say(LogLevel::kDebug, link,
              "Route pool size reached, closing extra connection to " + GoQuote(link.peer_id));
    return duplicates_.CloseDuplicate(nullptr, link);
  }
  const int64_t slot = link.info.route_pool_idx;
  if (const auto held = peer.slots.find(slot); held != peer.slots.end()) {
    Link& holder = core_.links().at(held->second);
    if (duplicates_.Yield(holder, link)) return Admit(link);
    return duplicates_.Challenge(holder, link, false);
  }
  for (const auto& [other, id] : peer.slots) {
    const Link& first = core_.links().at(id);
    if (!first.solicited) continue;
    link.BecomeSolicited(first.url, first.configured);
    break;
  }
  PutIntoSlot(link, peer, slot);
}

void Registration::PutIntoSlot(Link& link, Peer& peer, int64_t slot) {
  peer.slots.emplace(slot, link.id);
  peer.no_pool = link.no_pool;
  if (!link.no_pool) peer.their_pool_size = link.info.route_pool_size;
  if (peer.slots.size() == 1) {
    peer.info = link.info;
    peer.since_ms = core_.now_ms();
    peer.joined_here = !link.dialled && link.info.gossip_mode != proto::kGossipDisabled;
    peer.leaving = false;
  }
  Register(link, peer, slot);
}

void Registration::Register(Link& link, const Peer& peer, int64_t slot) {
  const Settings& settings = core_.settings();
  link.slot = slot;
  link.phase = Link::Phase::kUp;
  link.up_ms = core_.now_ms();
  core_.links().Settle(link);
  if (std::exchange(link.owes_info, false)) {
    core_.SendTo(link, OwnInfo(settings, {.account = link.account,
                                          .compression = AnnouncedCompression(
                                              settings.compression.mode, link.compression),
                                          .slot = slot > 0 ? slot : 0,
                                          .gossip_mode = link.gossip_mode,
                                          .configured = link.configured}));
  }
  core_.Do(cluster::Register{.link = link.id,
                             .peer_id = link.peer_id,
                             .peer_name = link.peer_name,
                             .headers = settings.headers && link.info.headers,
                             .account = link.account,
                             .slot = slot > 0 ? slot : 0,
                             .pool_size = link.no_pool ? 0 : settings.pool_size,
                             .exports = link.info.exports,
                             .checks = link.info.martlet_checks == proto::kMartletChecks,
                             .without = accounts_.Without(link, peer),
                             .traces = link.info.proto >= proto::kTracingProto,
                             .leaf_origins = link.info.lnoc || link.info.ln,
                             .leaf_unsub_origins = link.info.lnocu || link.info.ln,
                             .groups_apart = link.info.martlet_groups});
  std::string text = "Registering remote route " + GoQuote(link.peer_id);
  if (!link.account.empty()) text += " for account " + GoQuote(link.account);
  core_.Say(LogLevel::kDebug, link, std::move(text));
  core_.Do(Proceed{.link = link.id});
}

}  // namespace martlet::cluster
