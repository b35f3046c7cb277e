#include "cluster/link_closer.h"

#include <optional>
#include <utility>

#include "cluster/own_info.h"

namespace martlet::cluster {
namespace {

using proto::CloseReason;

// An accepted connection to a server lost to an error: the other side, which dialled it, dials
// again first.
constexpr uint64_t kAfterDialledMs = 3000;

}  // namespace

void LinkCloser::Close(Link& link, CloseReason reason) {
  if (link.closing()) return;
  Link* newcomer = core_.links().Find(std::exchange(link.newcomer, 0));
  Detach(link, reason == CloseReason::kStaleConnection);
  link.phase = Link::Phase::kClosing;
  core_.Do(cluster::Close{.link = link.id, .reason = reason});
  // What waits for a place that is not wanted any more is not wanted either.
  if (newcomer != nullptr) Close(*newcomer, reason);
}

void LinkCloser::Refuse(Link& link, const std::string& text, CloseReason reason) {
  core_.SendError(link, text);
  core_.Say(base::LogLevel::kError, link, text);
  Close(link, reason);
}

void LinkCloser::OnClosed(Link& link, CloseReason reason) {
  // If the other side fails to come back after an upgrade here, this one has to look for it.
  const bool for_upgrade = core_.suspended() && reason == CloseReason::kServerShutdown;
  Detach(link, for_upgrade || link.EndedByError(reason));
  std::string text = "Router connection closed: " + std::string(proto::Name(reason));
  if (!link.peer_name.empty()) text += " - Remote: " + link.peer_name;
  core_.Say(base::LogLevel::kInfo, link, std::move(text));
  for (LogLine& line : link.afterwards) core_.Do(std::move(line));
}

/// Takes it out of all tables. `by_error`: nobody has meant it to end.
void LinkCloser::Detach(Link& link, bool by_error) {
  core_.links().Settle(link);
  if (Link* holder = core_.links().Find(std::exchange(link.waits_for, 0))) holder->newcomer = 0;
  if (!link.up()) return;
  link.phase = Link::Phase::kGreeting;
  link.was_up = true;
  Peer* peer = core_.peers().Find(link.peer_id);
  if (peer == nullptr) return;
  if (link.account.empty()) {
    peer->slots.erase(link.slot);
    if (!peer->known()) {
      OnPeerGone(link, *peer, by_error);
    } else {
      gossip_.Repeat(*peer);
    }
  } else {
    peer->dedicated.erase(link.account);
  }
  repair_.Check(*peer);
  if (!core_.peers().EraseIfUnused(link.peer_id)) return;
  repair_.Forget(link.peer_id);
  audit_.Forget(link.peer_id);
}

void LinkCloser::OnPeerGone(const Link& last, Peer& peer, bool by_error) {
  urls_.Remove(peer);
  peer.pinned_by_peer.clear();
  audit_.End(peer.id);
  if (!by_error || peer.leaving || core_.stopped() || last.solicited || last.no_redial) return;
  if (const std::optional<base::Url> url = base::ParseUrl(peer.info.ip)) {
    lost_.Add(peer.id, WithOwnUser(core_.settings(), *url, peer.info), true, kAfterDialledMs);
  }
}

}  // namespace martlet::cluster
