#include "cluster/redial.h"

#include <algorithm>
#include <string>

#include "base/go_text.h"

namespace martlet::cluster {
namespace {

using base::GoQuote;
using base::LogLevel;
using proto::CloseReason;

// A connection that lived so long was a good one.
constexpr uint64_t kGoodLifeMs = 1000;
// Connections that end at once are dialled again at once so often; then it takes longer.
constexpr uint64_t kQuickRedials = 3;
constexpr uint64_t kSlowRedialMs = 1000;
constexpr uint32_t kRedialJitterMs = 100;
constexpr uint64_t kBalancerMaxMs = 30'000;
// Somebody has to set something right there; here a reload does.
constexpr uint64_t kSeldomMs = 30'000;

}  // namespace

void Redial::OnError(Link& link, std::string_view text) {
  const auto says = [&](std::string_view words) { return text.find(words) != text.npos; };
  // A generated name gives way, perhaps several times while a CONNECT is on its way. Only the
  // refusal of a name that stays is an error.
  const bool renamed =
      says("Rejecting connection, cluster name ") && says("does not match ") &&
      (core_.settings().name_dynamic || !says("cluster name " + GoQuote(core_.settings().name)));
  std::string quoted(text);
  if (!text.starts_with('\'')) quoted = "'" + quoted + "'";
  core_.Say(renamed ? LogLevel::kDebug : LogLevel::kError, link, "Route Error " + quoted);
  if (says("Stale Connection")) link.peer_gave_up = true;
  // It would be the same the next time. That it is missing is looked at again now and then.
  if (!link.account.empty() && (says("dedicated route for account") ||
                                says("No route for account") || says("Unable to lookup account"))) {
    link.no_redial = true;
  }
}

void Redial::OnClosed(const Link& link, CloseReason reason) {
  if (link.no_redial) return;
  if (!link.port_of.empty() || link.redials_seldom) return TrySeldom(link);
  const Peer* peer = core_.peers().Find(link.peer_id);
  const bool known = peer != nullptr && peer->known();
  const bool good = link.was_up && core_.now_ms() >= link.up_ms + kGoodLifeMs;
  const uint64_t early_ends = good ? 0 : link.early_ends + 1;
  const bool at_once = link.was_up && early_ends <= kQuickRedials;
  if (at_once && link.no_pool && !known && core_.pooled()) DialUnpooled(link, reason, early_ends);
  if (!link.solicited && !link.retry) return;
  const std::string url = GoQuote(link.url.Redacted());
  if (link.peer_id == core_.settings().server_id) {
    core_.Say(LogLevel::kDebug, "Detected route to self, ignoring " + url);
    return TryBalancer(link);
  }
  if (known && link.account.empty() && !core_.pooled()) {
    if (link.solicited) {
      core_.links().at(peer->AnyLink()).BecomeSolicited(link.url, link.configured);
    }
    return core_.Say(LogLevel::kDebug,
                     "Not attempting reconnect for solicited route, already connected to " +
                         GoQuote(link.peer_id));
  }
  // Somebody was quicker: another connection would only be one too many.
  const bool taken = link.account.empty()
                         ? known && !peer->no_pool && peer->FreeSlot() < 0
                         : peer != nullptr && peer->dedicated.contains(link.account);
  if (taken) return;
  core_.Say(LogLevel::kDebug, "Attempting reconnect for solicited route " + url);
  uint64_t delay_ms = core_.random().Below(kRedialJitterMs);
  // The reference lets every explicit route wait, also where it was the network that failed.
  const bool waits = link.configured && !link.EndedByError(reason) && !link.redial_now;
  if (waits || early_ends > kQuickRedials) delay_ms += kSlowRedialMs;
  // While it was gone both sides may have come to know others.
  const int64_t gossip_mode =
      link.configured || !link.account.empty() ? proto::kGossipDefault : proto::kGossipOverride;
  core_.Dial(Target{.url = link.url,
                    .configured = link.configured,
                    .account = link.account,
                    .gossip_mode = gossip_mode,
                    .first = false,
                    .left = reason == CloseReason::kClientClosed,
                    .early_ends = early_ends,
                    .sought = link.peer_id.empty() ? link.sought : link.peer_id},
             delay_ms);
}

/// It may come back as one that knows pools. Nobody would tell it by gossip of accounts then.
void Redial::DialUnpooled(const Link& link, CloseReason reason, uint64_t early_ends) {
  const auto target = [&](const std::string& account) {
    return Target{.url = link.url,
                  .configured = link.configured,
                  .account = account,
                  .gossip_mode = proto::kGossipOverride,
                  .left = reason == CloseReason::kClientClosed,
                  .early_ends = early_ends,
                  .sought = link.peer_id};
  };
  const Settings& settings = core_.settings();
  if (settings.pool_size > 1 && !link.configured) core_.Dial(target(""), 0);
  for (const std::string& account : settings.pinned_accounts) core_.Dial(target(account), 0);
}

/// An address that is not ours and led here all the same shares out connections among several
/// servers. Whoever is alone tries it again, ever more seldom.
void Redial::TryBalancer(const Link& link) {
  const bool alone = core_.peers().known() == 0 && link.account.empty();
  if (!alone || !link.configured || core_.dialer().IsOwn(link.remote)) return;
  DialQuietly(link,
              std::min(kSlowRedialMs << std::min<uint64_t>(link.early_ends, 5), kBalancerMaxMs));
}

void Redial::TrySeldom(const Link& link) {
  if (link.configured && link.account.empty()) DialQuietly(link, kSeldomMs);
}

void Redial::DialQuietly(const Link& link, uint64_t delay_ms) {
  core_.Dial(Target{.url = link.url,
                    .configured = true,
                    .account = {},
                    .quiet = true,
                    .early_ends = link.early_ends + 1},
             delay_ms);
}

}  // namespace martlet::cluster
