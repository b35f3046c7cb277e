#include "delivery/leaf_fanout.h"

#include <algorithm>

#include "delivery/leaf_peer.h"
#include "delivery/route_exports.h"

namespace martlet::delivery {

bool LeafFanout::Reaches(const subject::Filter& filter, const Message& message,
                         const Source& source) {
  const LeafPeer& peer = PeerOf(filter);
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
  if (peer.import == nullptr) return peer.rules->Sends(message.subject, filter.queue());
  return !message.is_private &&
         peer.rules->Sends(peer.import->ToLocal(message.subject, renamed_), filter.queue());
}

void LeafFanout::AddTargets(const subject::MatchResult& match, const Message& message,
                            const Source& source) {
  core_.delivery_steps += match.leaves.size();
  for (const subject::Filter* filter : match.leaves) {
    if (Reaches(*filter, message, source)) peers_.AddTarget(filter->route(), {});
  }
}

const subject::Filter* LeafFanout::Pick(const subject::MatchResult::Group& group,
                                        const Message& message, const Source& source) {
  core_.delivery_steps += group.leaves.size();
  const subject::Filter* picked = nullptr;
  uint32_t total = 0;
  for (const subject::Filter* filter : group.leaves) {
    const uint32_t weight = std::min(filter->weight(), UINT32_MAX - total);
    if (weight == 0 || !Reaches(*filter, message, source)) continue;
    total += weight;
    if (core_.random.Below(total) < weight) picked = filter;
  }
  return picked;
}

}  // namespace martlet::delivery
