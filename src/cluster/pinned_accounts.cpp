#include "cluster/pinned_accounts.h"

#include <algorithm>
#include <utility>

#include "proto/pool_slot.h"

namespace martlet::cluster {
namespace {

constexpr uint64_t kAnswerMs = 2000;
constexpr size_t kRequestedMax = 1024;

/// 22 characters, as those of the reference.
std::string RequestId(uint64_t count, base::Random& random) {
  constexpr char kDigits[] = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  std::string id;
  for (int i = 0; i < 16; ++i) id += kDigits[random.Below(62)];
  for (int i = 0; i < 6; ++i, count /= 62) id += kDigits[count % 62];
  return id;
}

/// In `a` and not in `b`.
std::vector<std::string> Difference(const std::vector<std::string>& a,
                                    const std::vector<std::string>& b) {
  std::vector<std::string> only;
  for (const std::string& text : a) {
    if (std::find(b.begin(), b.end(), text) == b.end()) only.push_back(text);
  }
  return only;
}

}  // namespace

PinnedAccounts::PinnedAccounts(MeshCore& core, LinkCloser& closer, PoolRepair& repair)
    : core_(core), closer_(closer), repair_(repair) {
  Refresh();
}

/// Whose connections may be dialled and accepted.
void PinnedAccounts::Refresh() {
  std::set<std::string> dedicated = requested_;
  const auto& own = core_.settings().pinned_accounts;
  if (core_.pooled()) dedicated.insert(own.begin(), own.end());
  core_.set_dedicated(std::move(dedicated));
}

std::vector<std::string> PinnedAccounts::Without(const Link& link, const Peer& peer) const {
  if (link.no_pool || !link.account.empty()) return {};
  std::set<std::string> without = peer.pinned_by_peer;
  const auto& own = core_.settings().pinned_accounts;
  without.insert(own.begin(), own.end());
  return {without.begin(), without.end()};
}

void PinnedAccounts::Reassign(const Link& link, const Peer& peer) {
  core_.Do(cluster::Reassign{.link = link.id,
                             .account = link.account,
                             .slot = link.slot > 0 ? link.slot : 0,
                             .pool_size = link.no_pool ? 0 : core_.settings().pool_size,
                             .exports = link.info.exports,
                             .without = Without(link, peer)});
}

void PinnedAccounts::ReassignAll(const Peer& peer) {
  for (const auto& [slot, id] : peer.slots) Reassign(core_.links().at(id), peer);
}

void PinnedAccounts::Reload(const Settings& before) {
  const Settings& settings = core_.settings();
  const bool resized = settings.pool_size != before.pool_size;
  const auto added = Difference(settings.pinned_accounts, before.pinned_accounts);
  const auto removed = Difference(before.pinned_accounts, settings.pinned_accounts);
  if (!resized && added.empty() && removed.empty()) return;
  for (const std::string& account : removed) requested_.erase(account);
  Refresh();
  for (auto& [id, link] : core_.links().all()) {
    if (link.closing()) continue;
    const bool unpinned = std::find(removed.begin(), removed.end(), link.account) != removed.end();
    if (!link.account.empty() && !unpinned) continue;
    if (unpinned) link.no_redial = true;
    // A handshake that is under way has told the old size.
    if (unpinned || resized) closer_.Close(link, proto::CloseReason::kRouteRemoved);
  }
  for (auto& [id, peer] : core_.peers().all()) {
    for (const std::string& account : removed) peer.pinned_by_peer.erase(account);
    ReassignAll(peer);
    repair_.Check(peer);
  }
  if (!added.empty() && core_.pooled() && !resized) return Ask(added);
  if (resized || !added.empty()) core_.DialRoutes(settings.routes, added, resized);
}

void PinnedAccounts::Ask(const std::vector<std::string>& accounts) {
  const int64_t pool_size = core_.settings().pool_size;
  accounts_ = accounts;
  answers_missing_ = 0;
  request_ = RequestId(++requests_, core_.random());
  for (const auto& [id, peer] : core_.peers().all()) {
    if (peer.no_pool) continue;
    for (const std::string& account : accounts) {
      const auto held = peer.slots.find(proto::PoolSlot(account, pool_size));
      if (held == peer.slots.end()) continue;
      proto::RouteInfo info;
      info.route_pool_size = pool_size;
      info.route_account = account;
      info.route_acc_add_reqid = request_;
      std::string line;
      proto::WriteRouteInfo(info, line);
      core_.SendTo(core_.links().at(held->second), std::move(line));
      ++answers_missing_;
    }
    ReassignAll(peer);
  }
  until_ms_ = core_.now_ms() + kAnswerMs;
  if (answers_missing_ == 0) Finish();
}

void PinnedAccounts::OnInfo(const Link& link, proto::RouteInfo info) {
  if (info.route_account.empty()) {
    if (info.route_acc_add_reqid != request_ || answers_missing_ == 0) return;
    if (--answers_missing_ == 0) Finish();
    return;
  }
  Peer* peer = core_.peers().Find(link.peer_id);
  if (peer == nullptr || !core_.pooled()) return;
  if (requested_.size() < kRequestedMax && peer->pinned_by_peer.size() < kRequestedMax) {
    requested_.insert(info.route_account);
    peer->pinned_by_peer.insert(info.route_account);
    Refresh();
    // The account's interest lies where the peer's pool size puts it, which need not be here.
    ReassignAll(*peer);
  }
  info.route_account.clear();
  std::string line;
  proto::WriteRouteInfo(info, line);
  core_.SendTo(link, std::move(line));
}

void PinnedAccounts::OnTimer() {
  if (until_ms_ > core_.now_ms()) return;
  core_.Say(
      base::LogLevel::kWarning,
      "Timed out waiting for confirmation from all routes regarding per-account routes changes");
  Finish();
}

void PinnedAccounts::Finish() {
  until_ms_ = UINT64_MAX;
  answers_missing_ = 0;
  core_.DialRoutes(core_.settings().routes, std::exchange(accounts_, {}), true);
  for (const auto& [id, peer] : core_.peers().all()) repair_.Check(peer);
}

void PinnedAccounts::Export(handover::Writer& out) const {
  const handover::Writer::Group group(out);
  out.Texts({requested_.begin(), requested_.end()});
  out.Text(request_);
  out.Texts(accounts_);
  out.Number(answers_missing_);
  out.Number(until_ms_);
}

void PinnedAccounts::Import(handover::Reader& in, const TimeShift& times) {
  handover::Reader fields = in.Group();
  for (const std::string& account : fields.Texts()) requested_.insert(account);
  request_ = fields.Text();
  accounts_ = fields.Texts();
  answers_missing_ = fields.As<size_t>();
  until_ms_ = times.Read(fields);
  Refresh();
}

}  // namespace martlet::cluster
