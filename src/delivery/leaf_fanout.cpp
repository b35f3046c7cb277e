#include "delivery/leaf_fanout.h"

#include <algorithm>

#include "base/go_text.h"
#include "delivery/gateway_choice.h"
#include "delivery/import_trail.h"
#include "delivery/leaf_peer.h"
#include "delivery/link_acks.h"
#include "delivery/route_exports.h"
#include "mqtt/write_order.h"
#include "subject/cluster_scope.h"

namespace martlet::delivery {
namespace {

// Whether somebody behind the link from which the message has come may have had it already.
bool IsWantedAtOrigin(const subject::MatchResult& match, const Message& message) {
  const std::string_view origin = message.leaf_origin();
  const auto is_there = [&](const subject::Filter* one) { return PeerOf(*one).origin == origin; };
  return !origin.empty() && (!match.groups.empty() || std::ranges::any_of(match.leaves, is_there));
}

bool IsWantedOnlyBy(uint64_t link, const subject::MatchResult& match) {
  const auto is_its = [&](const subject::Filter* one) { return PeerOf(*one).link == link; };
  return match.plain.empty() && match.groups.empty() && match.remote.empty() &&
         match.crossings == 0 && std::ranges::all_of(match.leaves, is_its);
}

// nats-server and 0.2.0 do not say whose streams they use, and no server says where those are.
bool MayLeadToWritersStreams(const subject::Filter& filter, const Message& message) {
  const auto tag = mqtt::WriteTag::Parse(message.reply);
  if (tag ? tag->is_local != 0 : message.reply.empty()) return false;
  return filter.text().ends_with("msgs.>") || !subject::IsMqttCopy(filter.text());
}

// A stored copy of a denied message does not cross, unless the publisher's own streams are behind
// the link. A message that waits for its PUBREL is of no use to other streams.
bool MaySendMqttWrite(const subject::Filter& filter, const Message& message,
                      const Options& options) {
  const LeafPeer& peer = PeerOf(filter);
  const bool is_copy = subject::IsMqttCopy(message.subject);
  if (!is_copy && !message.subject.starts_with("$MQTT.qos2.in.")) return true;
  // A hub with JetStream passes no denied copy from one link down another.
  const bool is_passed_down = is_copy && peer.holder == leaf::Holder::kDownlink &&
                              !message.leaf_origin().empty() && options.jetstream.enabled;
  if (!is_passed_down && MayLeadToWritersStreams(filter, message)) return true;
  if (!is_copy) return false;
  const std::string_view own = message.subject.substr(message.subject.find("msgs.") + 5);
  return !own.empty() && peer.rules->Sends(own);
}

}  // namespace

bool LeafFanout::IsKeptLocal(subject::AccountId account, std::string_view subject,
                             const GatewayPeer* other) {
  const auto system = core_.accounts.Find(core_.options->system_account);
  if (!system) return false;
  if (marks_ == nullptr) marks_ = std::make_unique<subject::MatchResult>();
  subject::WriteLocalMark(core_.accounts[account].name, subject, mark_);
  core_.index.Match(*system, mark_, *marks_);
  const auto is_mark = [](const subject::Filter* one) {
    return one->text().starts_with(subject::kLocalMarkRoot);
  };
  return std::ranges::any_of(marks_->plain, is_mark) ||
         std::ranges::any_of(marks_->remote, is_mark) ||
         std::ranges::any_of(marks_->leaves, [&](const subject::Filter* one) {
           return other != nullptr && PeerOf(*one).gateway.get() == other && is_mark(one);
         });
}

inline bool LeafFanout::MissesSharedStream(const subject::Filter& of_gateway,
                                           const Message& message) {
  const GatewayPeer& gateway = *PeerOf(of_gateway).gateway;
  return SeeksSharedStream(gateway, message.subject) &&
         (IsApiOfServer(of_gateway) || IsKeptLocal(message.account, message.subject, &gateway));
}

bool LeafFanout::Reaches(const subject::Filter& filter, const Message& message,
                         const Source& source) {
  const LeafPeer& peer = PeerOf(filter);
  if (peer.gateway != nullptr)
    return ReachesGateway(*peer.gateway, message.subject, source)
               ? !MissesSharedStream(filter, message)
               : FollowsMovedConsumer(filter, message.subject, source);
  const std::string_view origin = message.leaf_origin();
  // Its own cluster has had the message, but not in another account.
  if (!origin.empty() && (peer.is_isolated || (peer.import == nullptr && origin == peer.origin &&
                                               origin != kNoLeafOrigin))) {
    return false;
  }
  if (peer.holder == leaf::Holder::kRoutedLink)
    return ReachesRoutes(message, source, *core_.options);
  if (IsFromLeaf(source.origin) && source.id == peer.link) return false;
  if (peer.holder == leaf::Holder::kUplink) {
    // The member that has published it has an uplink of its own.
    if (IsRouted(source.origin) && !message.subject.starts_with("_R_.")) return false;
    // Imports on both sides could send it back and forth.
    const bool returns =
        source.origin == Origin::kUplink && (origin.empty() || peer.import != nullptr) &&
        (hub_ == peer.origin || hub_ == kNoLeafOrigin || peer.origin == kNoLeafOrigin);
    if (returns) return false;
  }
  if (message.subject.starts_with("$MQTT.") && !MaySendMqttWrite(filter, message, *core_.options))
      [[unlikely]]
    return false;
  if (peer.import == nullptr) return peer.rules->Sends(message.subject, filter.queue());
  return !message.is_private &&
         peer.rules->Sends(peer.import->ToLocal(message.subject, renamed_), filter.queue());
}

bool LeafFanout::CheckTrail(const Message& message) {
  constexpr uint64_t kWarningMs = 10'000;
  if (!EndsAt(message.trail(), core_.TrailStepFor(message))) return false;
  // It cannot have left from here. Another cluster may have the same name.
  if (!core_.versions.ExportsStreams(message.account) &&
      core_.cache.Match(message.account, message.subject).imports.empty())
    return false;
  if (core_.timers.now() < next_warning_ms_) return true;
  next_warning_ms_ = core_.timers.now() + kWarningMs;
  core_.log.Write(base::LogLevel::kWarning,
                  "A message on " + base::GoQuote(message.subject) + " has returned to account " +
                      base::GoQuote(core_.accounts[message.account].name) +
                      " and was dropped: the imports of linked servers form a cycle");
  return true;
}

bool LeafFanout::AddTargets(const subject::MatchResult& match, const Message& message,
                            const Source& source) {
  core_.delivery_steps += match.leaves.size();
  const subject::Filter* reply = nullptr;
  const bool stays_here = IsAckToKeepHere(message.subject, match, *core_.options);
  for (const subject::Filter* filter : match.leaves) {
    if (!Reaches(*filter, message, source) || (stays_here && !IsOfGateway(*filter))) continue;
    const LeafPeer& peer = PeerOf(*filter);
    if (peer.link_key == 0) [[likely]] {
      peers_.AddTarget(filter->route(), {});
      continue;
    }
    peers_.AddTarget(peer.link_key, {});
    // The caller's server sends a response that has returned to the other clusters that want it.
    if (source.origin.Is(Origin::kHasReturned) && peer.gateway != nullptr) continue;
    if (reply == nullptr || peer.holder != leaf::Holder::kDownlink) reply = filter;
  }
  return reply != nullptr && AddGatewayPrefix(*reply, match, message);
}

// The caller's server publishes a response with a prefix anew, so it comes back to all who listen
// on this side, and must not reach them directly too. Where that cannot be avoided it goes without
// the prefix. A leaf node must not be able to divert messages from the subscribers of its hub.
// Source: reference handleGWReplyMap, handleGatewayReply.
bool LeafFanout::AddGatewayPrefix(const subject::Filter& reply, const subject::MatchResult& match,
                                  const Message& message) {
  const LeafPeer& peer = PeerOf(reply);
  const bool returns = !message.subject.starts_with("_R_.") &&
                       (peer.gateway != nullptr || peer.rules->Takes(message.subject));
  if (returns) {
    const bool may_go_alone = peer.holder != leaf::Holder::kDownlink
                                  ? !IsWantedAtOrigin(match, message)
                                  : IsWantedOnlyBy(peer.link, match);
    if (!may_go_alone) return false;
    peers_.ForgetTargets();
  }
  peers_.AddTarget(peer.link_key, peer.gateway_mark);
  return returns;
}

const subject::Filter* LeafFanout::Pick(const subject::MatchResult::Group& group,
                                        const Message& message, const Source& source) {
  core_.delivery_steps += group.leaves.size();
  const subject::Filter* picked = nullptr;
  uint32_t total = 0;
  for (const subject::Filter* filter : group.leaves) {
    const uint32_t weight = std::min(filter->weight(), UINT32_MAX - total);
    if (weight == 0 || IsOfGateway(*filter) || !Reaches(*filter, message, source)) continue;
    total += weight;
    if (core_.random.Below(total) < weight) picked = filter;
  }
  return picked != nullptr ? picked : PickGateway(group, message, source);
}

const subject::Filter* LeafFanout::PickGateway(const subject::MatchResult::Group& group,
                                               const Message& message, const Source& source) {
  const subject::Filter* const nearest = NearestGateway(group, message.subject, source);
  return nearest == nullptr || MissesSharedStream(*nearest, message) ? nullptr : nearest;
}

// Subjects and replies with `$` mean something else on each side.
bool LeafFanout::MayPassOn(const subject::Filter& filter, const Message& message,
                           const Source& source) {
  return TakesPassedOn(filter) && source.passed_links < kPassedLinksMax &&
         !message.subject.starts_with('$') && !message.reply.starts_with('$');
}

const subject::Filter* LeafFanout::PickToPassOn(const subject::MatchResult::Group& group,
                                                const Message& message, const Source& source) {
  const auto is_allowed = [&](const LeafPeer& peer) {
    if (peer.gateway != nullptr) return true;
    const std::string_view origin = message.leaf_origin();
    const bool returns = IsFromLeaf(source.origin) && source.id == peer.link;
    return peer.import == nullptr && (returns || origin.empty() || !peer.is_isolated) &&
           peer.rules->Sends(message.subject, group.queue);
  };
  const subject::Filter* picked = nullptr;
  uint32_t count = 0;
  for (const subject::Filter* filter : group.leaves) {
    if (filter->weight() != 0 && MayPassOn(*filter, message, source) &&
        is_allowed(PeerOf(*filter)) && core_.random.Below(++count) == 0)
      picked = filter;
  }
  return picked;
}

}  // namespace martlet::delivery
