// Slows the senders that can wait for a route, a gateway or a leaf link.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "base/timer_wheel.h"
#include "delivery/message.h"
#include "delivery/origin.h"
#include "delivery/shard_core.h"

namespace martlet::delivery {

class PeerFanout;

/// Names a leaf link to the other members of the cluster, which know only its origin.
std::string NameOfLeafLink(std::string_view account, std::string_view origin);

/// About as many as it takes in a link's queue.
inline uint64_t BytesOnLink(const Message& message) {
  return message.count * (message.subject.size() + message.reply.size() + message.payload.size());
}

/// A link is full from when its queue exceeds full_bytes() until half of that is left. Meanwhile it
/// is in FullLinks, so the deliveries of streams that would take it wait. A client waits too once
/// it has added kPublisherBytes of messages that expect an answer. Other publishers go on.
///
/// Ownership: a part of PeerFanout.
/// Thread:    its shard's.
/// Bound:     no client waits for a link that has taken nothing for kSilenceMs.
class LinkQueues {
 public:
  static constexpr uint64_t kPublisherBytes = uint64_t{256} << 10;
  static constexpr uint64_t kSilenceMs = 5000;
  /// How often the other members hear that a leaf link is still full.
  static constexpr uint64_t kNoticeMs = 20;

  LinkQueues(ShardCore& core, PeerFanout& peers) : core_(core), peers_(peers) {}

  /// Of a gateway or a leaf link. All accounts may share it, and wait behind this much.
  uint64_t full_bytes() const {
    constexpr int64_t kBytesMax = int64_t{2} << 20;
    return static_cast<uint64_t>(std::min(kBytesMax, core_.options->max_pending_bytes / 4));
  }
  /// A gateway or a leaf link has `pending` bytes, with this message.
  void OnQueued(subject::RouteKey key, uint64_t pending, const Message& message,
                const Source& source) {
    if (pending > full_bytes()) [[unlikely]]
      OnFull(key, message, source);
  }
  /// Whether the publisher waits for that link, so that the message was already on its way.
  bool Holds(subject::RouteKey key, const Source& source) const {
    return !full_.empty() && HoldsForFullLink(key, source);
  }
  /// A route has no room. It holds its publishers itself.
  [[gnu::noinline]] void OnRouteFull(subject::RouteKey key) { Add(key); }

 private:
  struct Publisher {
    unsigned shard = 0;
    uint64_t bytes = 0;  // it is held from kPublisherBytes on
  };
  struct Link {
    uint64_t sent_bytes = 0;
    uint64_t sent_at = 0;  // when that last grew
    std::string name;      // of a leaf link
    uint64_t notices_at = 0;
    absl::flat_hash_map<uint64_t, Publisher> publishers;
  };

  [[gnu::noinline]] bool HoldsForFullLink(subject::RouteKey key, const Source& source) const;
  Link& Add(subject::RouteKey key);
  [[gnu::noinline]] void OnFull(subject::RouteKey key, const Message& message,
                                const Source& source);
  void OnTimer();
  /// What the link has sent so far. Nothing: it is no longer full, or has gone.
  std::optional<uint64_t> SentIfFull(subject::RouteKey key) const;
  void TellMembers(const std::string& name);
  void Release(Link& link);

  ShardCore& core_;
  PeerFanout& peers_;
  std::map<subject::RouteKey, Link> full_;
  base::Timer timer_ = base::Timer::Bind<&LinkQueues::OnTimer>(this);
};

}  // namespace martlet::delivery
