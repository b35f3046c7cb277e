// Who wants a filter behind a link, as every shard sees it.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "accounts/link.h"
#include "leaf/interest_table.h"
#include "leaf/rules.h"
#include "subject/filter.h"

namespace martlet::delivery {

/// In front of the queue groups of a message for a link, with the prefix that its subject is to
/// get. No name of a group contains it.
inline constexpr char kGatewayMark = '\t';

/// The cluster behind an outbound gateway.
///
/// Who writes: the link's shard. Relaxed, because an old value only decides as a moment before.
struct GatewayPeer {
  // These are set before anybody reads them.
  const std::atomic<uint32_t>* ack_mark = nullptr;  // see session::AckMarks
  bool takes_passed_on = false;
  std::string name;
  std::string domain;  // see subject::DomainOfCluster()

  bool HasAckMark(uint32_t mark) const { return mark == ack_mark->load(std::memory_order_relaxed); }

  std::atomic<uint64_t> round_trip_ns = 0;
  std::atomic<bool> shares_plain = false;  // see gateway::StreamTerms
  std::atomic<bool> shares_streams = false;
};

/// With it the publisher's shard decides whether a message may go to a link. So a queue group never
/// picks a member that cannot be reached, and a request that nobody may get has no responders.
///
/// Thread: any; it does not change once a filter has it.
struct LeafPeer final : subject::Annotation {
  leaf::Holder holder = leaf::Holder::kRoutedLink;
  std::string origin;      // its cluster, or kNoLeafOrigin
  uint64_t origin_id = 0;  // see leaf::Share

  // Of a link of this server.
  uint64_t link = 0;  // the id of its connection
  bool is_isolated = false;
  bool takes_headers = false;
  bool takes_passed_on = false;
  std::shared_ptr<const leaf::Rules> rules;
  /// The filter stands in an account from which the link's imports this stream.
  accounts::LinkPointer import;
  /// Not null: it is a gateway, which has none of the above.
  std::shared_ptr<const GatewayPeer> gateway;
  /// Not empty: the filter is a reply subject that has come with a gateway's prefix. This is
  /// kGatewayMark and that prefix; see leaf::GatewayReplies.
  std::string gateway_mark;
  subject::RouteKey link_key = 0;  // with that: the route() of the link's ordinary filters
};

struct ReleaseLeafPeer {
  void operator()(const LeafPeer* peer) const { peer->Release(); }
};
using LeafPeerPointer = std::unique_ptr<LeafPeer, ReleaseLeafPeer>;

/// REQUIRES: filter.leaf() is not null.
inline const LeafPeer& PeerOf(const subject::Filter& filter) {
  return static_cast<const LeafPeer&>(*filter.leaf());
}

/// Whether it is of a link or gateway of this server whose peer knows kPassedOnMark.
inline bool TakesPassedOn(const subject::Filter& filter) {
  if (filter.leaf() == nullptr) return false;
  const LeafPeer& peer = PeerOf(filter);
  return peer.gateway != nullptr ? peer.gateway->takes_passed_on : peer.takes_passed_on;
}

/// Where to send a message for this filter, so that its route or link gets only one copy.
inline subject::RouteKey TargetOf(const subject::Filter& filter) {
  const bool is_reply = filter.leaf() != nullptr && PeerOf(filter).link_key != 0;
  return is_reply ? PeerOf(filter).link_key : filter.route();
}

}  // namespace martlet::delivery
