// Which other clusters get a message. Pure.
#pragma once

#include <string_view>

#include "delivery/leaf_peer.h"
#include "delivery/origin.h"
#include "subject/ack_mark.h"
#include "subject/cluster_scope.h"
#include "subject/match_result.h"
#include "subject/supercluster.h"

namespace martlet::delivery {

inline bool IsOfGateway(const subject::Filter& filter) { return PeerOf(filter).gateway != nullptr; }

inline bool MayCross(const GatewayPeer& gateway, std::string_view subject) {
  if (!subject.starts_with('$')) return true;
  if (const subject::AckMark mark = subject::AckMarkOf(subject); subject::IsMarkOfCluster(mark))
    return gateway.HasAckMark(mark);
  return gateway.shares_plain.load(std::memory_order_relaxed) ||
         !subject::IsClusterScoped(subject) ||
         (gateway.shares_streams.load(std::memory_order_relaxed) &&
          subject::FollowsStreamInterest(subject));
}

/// Whether only the interest of a stream in that cluster should attract the subject.
inline bool SeeksSharedStream(const GatewayPeer& gateway, std::string_view subject) {
  return subject.starts_with('$') && gateway.shares_streams.load(std::memory_order_relaxed) &&
         subject::FollowsStreamInterest(subject) && subject::IsClusterScoped(subject);
}

/// What every cluster subscribes to. It says nothing about where a stream is.
inline bool IsApiOfServer(const subject::Filter& filter) {
  return filter.text() == "$JS.API.>" || filter.text() == "$JS.API.CONSUMER.*.*.*";
}

inline bool ReachesGateway(const GatewayPeer& gateway, std::string_view subject,
                           const Source& source) {
  // The response to an import has one receiver, and that is in this cluster.
  if (source.origin.Is(Origin::kHasReturned) && subject.starts_with("_R_.")) return false;
  return source.rules().reaches_gateways && MayCross(gateway, subject);
}

/// Whether it is an ack for a consumer that may have moved to the cluster with that filter. The
/// consumer knows the marks that it has had.
inline bool FollowsMovedConsumer(const subject::Filter& of_gateway, std::string_view subject,
                                 const Source& source) {
  return source.rules().reaches_gateways &&
         of_gateway.text().starts_with(subject::AckSubject::kRoot) &&
         of_gateway.text() != subject::kShortAckFilter &&
         PeerOf(of_gateway).gateway->shares_streams.load(std::memory_order_relaxed) &&
         subject::IsMarkOfCluster(subject::AckMarkOf(subject));
}

/// The filter of the cluster with the shortest round trip that has members. Null: there is none.
inline const subject::Filter* NearestGateway(const subject::MatchResult::Group& group,
                                             std::string_view subject, const Source& source) {
  const subject::Filter* nearest = nullptr;
  uint64_t shortest = UINT64_MAX;
  for (const subject::Filter* filter : group.leaves) {
    const GatewayPeer* const gateway = PeerOf(*filter).gateway.get();
    if (gateway == nullptr || filter->weight() == 0 || !ReachesGateway(*gateway, subject, source))
      continue;
    const uint64_t round_trip = gateway->round_trip_ns.load(std::memory_order_relaxed);
    if (round_trip >= shortest) continue;
    shortest = round_trip;
    nearest = filter;
  }
  return nearest;
}

}  // namespace martlet::delivery
