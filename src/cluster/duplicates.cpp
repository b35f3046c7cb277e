#include "cluster/duplicates.h"

#include <utility>

#include "base/go_text.h"

namespace martlet::cluster {
namespace {

using proto::CloseReason;

// How long a PONG may take.
constexpr uint64_t kProbeMs = 1000;
// A holder that is older cannot have been made at the same time as the newcomer.
constexpr uint64_t kTogetherMs = 2000;

// Outside a pool. A nats-server may have closed the holder already, but a Martlet waits.
bool HaveCrossed(const Link& holder, const Link& newcomer) {
  return (newcomer.no_pool || !newcomer.account.empty()) && holder.dialled != newcomer.dialled &&
         !holder.answered && newcomer.info.martlet_checks != 0;
}

}  // namespace

void Duplicates::Challenge(Link& holder, Link& newcomer, bool no_redial) {
  newcomer.redials_if_double = !no_redial;
  if (holder.newcomer != 0) return CloseDuplicate(&holder, newcomer);  // one may wait
  newcomer.waits_since_ms = core_.now_ms();
  if (HaveCrossed(holder, newcomer) && KeepsHolder(holder, newcomer))
    return CloseDuplicate(&holder, newcomer);
  holder.newcomer = newcomer.id;
  newcomer.waits_for = holder.id;
  newcomer.phase = Link::Phase::kWaiting;
  Probe(holder);
}

void Duplicates::Probe(const Link& link) {
  const Links::Alarm alarm = {Links::Due::kProbe, link.id};
  if (core_.links().alarms().IsSet(alarm)) return;
  core_.links().alarms().Set(alarm, core_.now_ms() + kProbeMs);
  core_.Ping(link);
}

void Duplicates::OnPong(Link& holder) {
  core_.links().alarms().Clear({Links::Due::kProbe, holder.id});
  if (Link* newcomer = core_.links().FindOpen(holder.newcomer)) CloseDuplicate(&holder, *newcomer);
}

/// Source: reference handleDuplicateRoute.
void Duplicates::CloseDuplicate(Link* holder, Link& newcomer) {
  if (!newcomer.redials_if_double || holder == nullptr) newcomer.no_redial = true;
  if (holder != nullptr) {
    if (holder->newcomer == newcomer.id) holder->newcomer = 0;
    holder->Inherit(newcomer);
  }
  newcomer.waits_for = 0;
  core_.Say(base::LogLevel::kDebug, newcomer,
            "Detected duplicate remote route " + base::GoQuote(newcomer.peer_id));
  closer_.Close(newcomer, CloseReason::kDuplicateRoute);
}

Link* Duplicates::OnTimeout(Link& holder) {
  Link* newcomer = core_.links().FindOpen(holder.newcomer);
  if (newcomer == nullptr) {
    CloseStale(holder);
    return nullptr;
  }
  if (KeepsHolder(holder, *newcomer)) {
    CloseDuplicate(&holder, *newcomer);
    Probe(holder);  // nothing there waits any more: if it stays silent it is dead
    return nullptr;
  }
  newcomer = FreePlaceOf(holder);
  SuspectOthers(holder);
  CloseStale(holder);
  return newcomer;
}

Link* Duplicates::FreePlaceOf(Link& holder) {
  Link* newcomer = core_.links().Find(std::exchange(holder.newcomer, 0));
  if (newcomer == nullptr) return nullptr;
  newcomer->waits_for = 0;
  newcomer->phase = Link::Phase::kGreeting;
  newcomer->Inherit(holder);
  holder.no_redial = true;
  return newcomer;
}

/// Whether the two were made at the same time and the other side, asking the same, decides for the
/// holder. One dialled by each: that of the greater server id stays. Both dialled by one: the side
/// that accepted them keeps its holder, and the side that dialled them yields.
bool Duplicates::KeepsHolder(const Link& holder, const Link& newcomer) const {
  if (newcomer.waits_since_ms > holder.up_ms + kTogetherMs) return false;
  if (holder.dialled == newcomer.dialled) return !holder.dialled;
  const bool ours_stays = core_.settings().server_id > newcomer.peer_id;
  return ours_stays == holder.dialled;
}

/// Where both have just dialled for the same place of a pool, and the other one's connection stays.
bool Duplicates::Yield(Link& holder, Link& newcomer) {
  const bool yields = holder.dialled && !newcomer.dialled &&
                      core_.now_ms() <= holder.up_ms + kTogetherMs &&
                      core_.settings().server_id < newcomer.peer_id;
  if (!yields) return false;
  holder.redials_if_double = false;
  CloseDuplicate(&newcomer, holder);
  return true;
}

void Duplicates::CloseStale(Link& link) {
  core_.SendError(link, "Stale Connection");
  closer_.Close(link, CloseReason::kStaleConnection);
}

/// What cut one connection to a server may have cut the others.
void Duplicates::SuspectOthers(const Link& dead) {
  const Peer* peer = core_.peers().Find(dead.peer_id);
  if (peer == nullptr) return;
  for (const LinkId id : peer->Links()) {
    const Link& other = core_.links().at(id);
    if (other.id != dead.id && other.up_ms + kProbeMs <= core_.now_ms()) Probe(other);
  }
}

}  // namespace martlet::cluster
