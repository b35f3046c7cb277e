// A link to another cluster, as the delivery sees it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <absl/container/flat_hash_map.h>

#include "delivery/delivery_share.h"
#include "delivery/gateway_pace.h"
#include "delivery/message.h"
#include "delivery/origin.h"
#include "delivery/session.h"
#include "delivery/young_interest.h"

namespace martlet::delivery {

struct GatewayPeer;

/// An outbound link gets RMSG and HMSG: filters in the index name its key in ShardCore::gateways.
/// An inbound one is a publisher that can be held. A message makes no virtual call here.
///
/// Thread: its shard's.
/// Bound:  max_pending, at which the link is closed.
class GatewayRecipient : public Session {
 public:
  /// `young` and `reply_prefix`, that of this server, outlive it.
  GatewayRecipient(ShardCore& core, Transport& transport, const YoungInterest& young,
                   std::string_view reply_prefix)
      : Session(core, transport), young_(young), reply_prefix_(reply_prefix) {}

  /// A message or a run; `queues` are the groups that are to get it there, maybe behind a
  /// kGatewayMark.
  void Deliver(const Message& message, std::string_view queues, Origin origin);
  uint64_t pending_bytes() const { return outbound().pending_bytes(); }
  /// Before Deliver(), if the message's publisher is held.
  void ExpectFromHeld(uint64_t bytes) { deliveries_.AddOfHeld(bytes, pending_bytes()); }
  /// Whether publishers should wait for it; see GatewayPace.
  bool is_full() {
    const uint64_t pending = outbound().pending_bytes();
    return pending > limit() / 2 && pace_.IsWorthWaiting(sent_bytes(), pending, core_.timers.now());
  }
  /// Holds a publisher of that shard until there is room. False: it is already held.
  bool Hold(uint64_t publisher, unsigned shard);

  /// An inbound link takes no input until each route that holds it has let go.
  void OnHeld() {
    if (holds_++ == 0) Pause(Wait::kRoute);
  }
  void OnReleased() {
    if (holds_ > 0 && --holds_ == 0) GoOn(Wait::kRoute);
  }

 protected:
  /// The first publisher waits.
  virtual void OnFull() = 0;
  base::Counter& slow_count() const override { return core_.stats.slow_gateways; }
  void AfterAppend();

  bool takes_headers_ = false;  // the peer
  bool is_martlet_ = false;
  bool shares_plain_ = true;  // see gateway::StreamTerms
  bool shares_streams_ = false;
  bool keeps_domain_ = false;
  bool keeps_short_acks_ = false;  // their mark leads back here, and leaf nodes need no other form
  std::string own_domain_;         // empty: this cluster has no JetStream of its own
  std::string peer_domain_;
  const GatewayPeer* peer_ = nullptr;  // of a registered outbound link
  GatewayPace pace_;
  absl::flat_hash_map<uint64_t, unsigned> held_;  // publishers that wait, and their shards

 private:
  uint64_t limit() const { return static_cast<uint64_t>(core_.options->max_pending_bytes); }
  bool IsFast() { return pace_.IsFast(sent_bytes(), core_.timers.now()); }
  bool IsOfForeignUser(const Message& message) const;
  [[gnu::noinline]] void AppendRewritten(Message message, std::string_view queues, Origin origin);
  void RewriteSubject(Message& message, std::string_view& queues);
  void RewriteReply(Message& message, Origin origin);

  const YoungInterest& young_;
  const std::string_view reply_prefix_;
  uint32_t holds_ = 0;
  DeliveryShare deliveries_;
  std::string subject_, reply_;  // of the message that is being written
};

}  // namespace martlet::delivery
