// Chooses the links and gateways that get a message.
#pragma once

#include <string>
#include <string_view>

#include "delivery/message.h"
#include "delivery/origin.h"
#include "delivery/peer_fanout.h"
#include "delivery/shard_core.h"
#include "subject/match_result.h"

namespace martlet::delivery {

/// A filter's route() is that of the link, or of the route to the peer that has the link.
/// PeerFanout sends the copies.
///
/// Ownership: a part of Delivery.
/// Thread:    its shard's.
/// Source:    docs/internals/spec/leafnodes.md section 2.3.
class LeafFanout {
 public:
  LeafFanout(ShardCore& core, PeerFanout& peers) : core_(core), peers_(peers) {}

  /// Whether the message may go where this filter of MatchResult::leaves leads.
  bool Reaches(const subject::Filter& filter, const Message& message, const Source& source);
  /// Notes those of them that the message reaches; no other target may be noted yet. True: it is a
  /// response that will return through a gateway, so the caller must give it to nobody else.
  [[gnu::noinline]] bool AddTargets(const subject::MatchResult& match, const Message& message,
                                    const Source& source);
  /// Draws a member behind a link, by weight, or else takes the nearest cluster that has one. Null:
  /// the message reaches none.
  [[gnu::noinline]] const subject::Filter* Pick(const subject::MatchResult::Group& group,
                                                const Message& message, const Source& source);
  /// That nearest cluster alone.
  const subject::Filter* PickGateway(const subject::MatchResult::Group& group,
                                     const Message& message, const Source& source);
  /// Whether this cluster or the `other` one keeps a stream with that subject to itself; see
  /// subject::kLocalMarkRoot. It leaves matches valid.
  [[gnu::noinline]] bool IsKeptLocal(subject::AccountId account, std::string_view subject,
                                     const GatewayPeer* other = nullptr);
  /// Whether the link or gateway of that filter can carry the message for a group alone.
  static bool MayPassOn(const subject::Filter& filter, const Message& message,
                        const Source& source);
  /// Draws one of those, wherever the message has come from. Null: there is none.
  [[gnu::cold]] const subject::Filter* PickToPassOn(const subject::MatchResult::Group& group,
                                                    const Message& message, const Source& source);

  /// Whether imports have led a message from a link or a gateway back to where it has been. The
  /// caller must then drop it. This invalidates matches.
  bool HasCircled(const Message& message) {
    return message.trail_bytes != 0 && CheckTrail(message);
  }

  /// The cluster of the hub whose message is being delivered. An import removes it from the
  /// message.
  void set_hub(std::string_view origin) { hub_ = origin; }

 private:
  bool MissesSharedStream(const subject::Filter& of_gateway, const Message& message);
  [[gnu::noinline]] bool CheckTrail(const Message& message);
  [[gnu::cold]] bool AddGatewayPrefix(const subject::Filter& reply,
                                      const subject::MatchResult& match, const Message& message);

  ShardCore& core_;
  PeerFanout& peers_;
  std::string_view hub_ = kNoLeafOrigin;
  std::string renamed_;
  std::string mark_;
  std::unique_ptr<subject::MatchResult> marks_;
  uint64_t next_warning_ms_ = 0;
};

}  // namespace martlet::delivery
