#include "cluster/stream_host.h"

#include <algorithm>
#include <utility>

#include "base/go_text.h"

namespace martlet::cluster {
namespace {

using base::GoQuote;
using base::LogLevel;

// A configured route is up within that time if its server is there.
constexpr uint64_t kDecisionMs = 2000;
// A nats-server that was refused tries again every second.
constexpr uint64_t kRepeatErrorMs = 60'000;

}  // namespace

void StreamHost::Start() {
  const StreamsAtStart& own = core_.settings().streams;
  if (!own.enabled) return;
  some_ = own.some;
  if (some_) return BeHere();
  if (own.elsewhere.empty()) {
    role_ = Role::kUndecided;
    decides_at_ms_ = core_.now_ms() + kDecisionMs;
    return;
  }
  role_ = Role::kElsewhere;
  elsewhere_ = {.name = own.elsewhere, .some = true, .martlet = true};
  core_.Say(LogLevel::kWarning,
            "JetStream waits for server " + own.elsewhere +
                ", which has the streams of this cluster. If it is gone for good, remove " +
                own.record + " and start again");
}

StreamHostView StreamHost::view() const {
  return {.decided = role_ != Role::kUndecided,
          .elsewhere = role_ == Role::kElsewhere ? elsewhere_.name : std::string()};
}

// What others say ---------------------------------------------------------------------------------

void StreamHost::OnUp(Link& link) {
  const bool martlet = link.info.martlet_checks != 0;
  if (martlet && role_ == Role::kHere) core_.SendTo(link, OwnNotice());
  // A nats-server has what its cluster has.
  if (!martlet && link.info.jetstream) Take(link, {link.peer_name, true, false});
}

void StreamHost::OnInfo(Link& link, const proto::RouteInfo& info) {
  if (info.martlet_streams == proto::kStreamsNone) {
    claims_.erase(link.peer_id);
    return;
  }
  Take(link, {link.peer_name, info.martlet_streams == proto::kStreamsSome, true});
}

void StreamHost::Take(Link& link, const Claim& claim) {
  if (claim.some && RefuseSecond(link.peer_id, claim)) return;
  claims_[link.peer_id] = claim;
}

/// Whether there are streams already, of this server or another one.
bool StreamHost::RefuseSecond(const std::string& id, const Claim& claim) {
  if (role_ == Role::kHere && some_) {
    Refuse(id, claim, core_.settings().server_name);
    return true;
  }
  for (const auto& [other, held] : claims_) {
    if (other == id || !held.some || (!held.martlet && !claim.martlet)) continue;
    Refuse(id, claim, held.name);
    return true;
  }
  return false;
}

void StreamHost::Refuse(const std::string& id, const Claim& claim, const std::string& with) {
  const Peer* const peer = core_.peers().Find(id);
  if (peer == nullptr) return;
  const std::string text =
      "Both " + GoQuote(with) + " and " + GoQuote(claim.name) +
      " have streams, and a cluster can only have them on one server. Move those of one to the "
      "other (nats stream backup, nats stream restore), and delete them there. "
      "A nats-server cluster with JetStream cannot be replaced one server at a time: see Replacing "
      "a JetStream cluster in the manual";
  const bool repeated = refused_ == claim.name && core_.now_ms() < refused_ms_ + kRepeatErrorMs;
  if (!repeated) {
    refused_ = claim.name;
    refused_ms_ = core_.now_ms();
  }
  bool first = true;
  for (const LinkId link_id : peer->Links()) {
    Link& link = core_.links().at(link_id);
    if (std::exchange(first, false)) {
      link.redials_seldom = true;
      core_.SendError(link, text);
      if (!repeated) core_.Say(LogLevel::kError, link, text);
    } else {
      link.no_redial = true;
    }
    closer_.Close(link, proto::CloseReason::kStreamsConflict);
  }
}

void StreamHost::Check() {
  if (core_.stopped()) return;
  std::erase_if(claims_, [&](const auto& one) {
    const Peer* const peer = core_.peers().Find(one.first);
    return peer == nullptr || !peer->known();
  });
  const bool relays = std::any_of(claims_.begin(), claims_.end(),
                                  [](const auto& one) { return !one.second.martlet; });
  if (std::exchange(relays_, relays) != relays) core_.Do(RelayStreamRequests{.on = relays});
  Judge();
}

// What follows from it ----------------------------------------------------------------------------

/// The one that is to have the streams, of all others: who has some, else the first by its id.
StreamHost::Claims::const_iterator StreamHost::First() const {
  const auto with_streams =
      std::find_if(claims_.begin(), claims_.end(), [](const auto& one) { return one.second.some; });
  return with_streams != claims_.end() ? with_streams : claims_.begin();
}

void StreamHost::Judge() {
  const auto other = First();
  const bool none = other == claims_.end();
  switch (role_) {
    case Role::kOff:
      return;
    case Role::kHere:
      if (some_ || none) return;
      if (other->second.some || other->first < core_.settings().server_id) {
        StandAside(other->second);
      }
      return;
    case Role::kUndecided:
      if (!none) return StandAside(other->second);
      if (core_.now_ms() >= decides_at_ms_) BeHere();
      return;
    case Role::kElsewhere:
      if (!none) {
        const Claim& claim = other->second;
        const bool same_name = claim.name == elsewhere_.name;
        if (same_name && claim.some == elsewhere_.some) return;
        // Somebody who has not heard of the streams yet is not who has them.
        if (claim.some || same_name || !elsewhere_.some) StandAside(claim);
        return;
      }
      if (elsewhere_.some) return;  // they come back with it
      role_ = Role::kUndecided;
      decides_at_ms_ = core_.now_ms() + kDecisionMs;
  }
}

void StreamHost::BeHere() {
  role_ = Role::kHere;
  core_.set_jetstream(true);
  core_.Do(PlaceStreams{.here = true, .elsewhere = {}, .remember = false});
  TellAll();
}

void StreamHost::StandAside(const Claim& other) {
  const bool new_name = role_ != Role::kElsewhere || other.name != elsewhere_.name;
  const bool was_here = std::exchange(role_, Role::kElsewhere) == Role::kHere;
  elsewhere_ = other;
  core_.set_jetstream(false);
  core_.Do(PlaceStreams{.here = false, .elsewhere = other.name, .remember = other.some});
  if (new_name) {
    core_.Say(LogLevel::kWarning, "JetStream runs on server " + other.name +
                                      " of this cluster, and clients reach it from here; this "
                                      "server keeps no streams");
  }
  if (was_here) TellAll();
}

void StreamHost::OnOwnStreams(bool any) {
  some_ = any;
  if (any && role_ != Role::kHere) BeHere();  // it was created just before the server stood aside
  TellAll();
  if (!any) return;
  for (const auto& [id, claim] : Claims(claims_)) {
    if (!claim.some) continue;
    Refuse(id, claim, core_.settings().server_name);
    claims_.erase(id);
  }
}

std::string StreamHost::OwnNotice() const {
  std::string line;
  proto::WriteStreamsNotice(role_ != Role::kHere ? proto::kStreamsNone
                            : some_              ? proto::kStreamsSome
                                                 : proto::kStreamsReady,
                            line);
  return line;
}

void StreamHost::TellAll() {
  for (const auto& [id, peer] : core_.peers().all()) {
    const Link* const link = core_.links().Find(peer.AnyLink());
    if (link != nullptr && link->info.martlet_checks != 0) core_.SendTo(*link, OwnNotice());
  }
}

}  // namespace martlet::cluster
