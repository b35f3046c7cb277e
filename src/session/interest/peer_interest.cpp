#include "session/interest/peer_interest.h"

#include <algorithm>
#include <string>

#include "auth/nkey.h"
#include "base/fence.h"
#include "base/hash.h"
#include "delivery/leaf_peer.h"
#include "session/gateway/gateway_context.h"
#include "session/interest/local_interest.h"

namespace martlet::session {
namespace {

// Origin, subject and queue follow.
struct PeerInterestRecord {
  RecordKind kind = RecordKind::kPeerInterest;
  AccountId account = 0;
  uint32_t weight = 0;
  uint32_t origin_bytes = 0;
  uint32_t subject_bytes = 0;
  leaf::Share share;
  leaf::ImportDepths depths;
};

// Routes and links are given the prefix of such a reply, and need not hear of it.
bool IsAwaitedByGateway(const subject::Filter& remote) {
  return remote.leaf() != nullptr && PeerOf(remote).gateway != nullptr &&
         PeerOf(remote).link_key != 0;
}

}  // namespace

// Peers choose the names, so the key is a secret. That of the process does not outlast an exec.
uint64_t OriginId(const ShardContext& context, std::string_view origin) {
  base::HashKey key = base::kProcessHashKey;
  if (context.identity != nullptr) {
    const auto& seed = context.identity->seed.bytes;
    const std::string_view secret(reinterpret_cast<const char*>(seed.data()), seed.size());
    key = {base::HashBytes(secret, 1), base::HashBytes(secret, 2)};
  }
  return (base::HashBytes(origin, 0, key) & leaf::kOriginMax) | 1U;
}

PeerInterest PeerInterest::Of(const subject::Filter& remote) {
  PeerInterest interest = {
      .account = remote.account(),
      .weight = remote.queued() ? remote.weight() : std::min(remote.weight(), 1U),
      .share = {.holder = leaf::Holder::kRoute, .id = uint64_t{remote.route()} << 1U},
      .origin = {},
      .subject = remote.text(),
      .queue = remote.queue()};
  if (remote.leaf() == nullptr) return interest;
  const LeafPeer& peer = PeerOf(remote);
  if (IsAwaitedByGateway(remote)) interest.weight = 0;
  interest.share = {peer.holder, interest.share.id ^ peer.origin_id, peer.origin_id};
  if (peer.import != nullptr) interest.depths = leaf::ImportDepths::At(1, interest.weight);
  if (peer.holder == leaf::Holder::kDownlink)
    interest.origin = peer.import == nullptr ? std::string_view(peer.origin) : kNoLeafOrigin;
  return interest;
}

PeerInterest PeerInterest::Decode(std::span<const char> record) {
  const auto head = DecodePlain<PeerInterestRecord>(record);
  const std::string_view text(record.data() + sizeof head, record.size() - sizeof head);
  return {.account = head.account,
          .weight = head.weight,
          .share = head.share,
          .origin = text.substr(0, head.origin_bytes),
          .subject = text.substr(head.origin_bytes, head.subject_bytes),
          .queue = text.substr(head.origin_bytes + head.subject_bytes),
          .depths = head.depths};
}

void AnnouncePeerInterest(ShardContext& context, const subject::Filter& remote,
                          const leaf::ImportDepths* depths) {
  if (IsAwaitedByGateway(remote)) return;
  Interconnect& shards = context.outbox.interconnect();
  base::FullFence();  // as in LocalInterest::Announce
  subject::ShardSet listeners = shards.leaf_listeners().load(std::memory_order_relaxed);
  if (remote.leaf() != nullptr && PeerOf(remote).holder == leaf::Holder::kDownlink)
    listeners |=
        shards.interest_listeners().load(std::memory_order_relaxed) & ~shards.stream_shards();
  if (context.gateway != nullptr &&
      (remote.leaf() == nullptr || PeerOf(remote).gateway == nullptr)) {
    SharedGateways& gateways = context.gateway->shared;
    listeners |= gateways.listeners.load(std::memory_order_relaxed);
    if (remote.weight() != 0) gateways.young.Add(remote.account(), remote.text(), context.now_ns);
  }
  if (listeners == 0) return;
  PeerInterest interest = PeerInterest::Of(remote);
  if (depths != nullptr) interest.depths = remote.queued() ? *depths : depths->Nearest();
  if ((listeners & Only(context.shard)) != 0) context.interest->OnPeerInterest(interest);
  listeners &= ~Only(context.shard);
  if (listeners == 0) return;
  const PeerInterestRecord head = {.account = interest.account,
                                   .weight = interest.weight,
                                   .origin_bytes = static_cast<uint32_t>(interest.origin.size()),
                                   .subject_bytes = static_cast<uint32_t>(interest.subject.size()),
                                   .share = interest.share,
                                   .depths = interest.depths};
  std::string record(reinterpret_cast<const char*>(&head), sizeof head);
  record.append(interest.origin).append(interest.subject).append(interest.queue);
  for (; listeners != 0; listeners &= listeners - 1)
    context.outbox.SendBytes(static_cast<unsigned>(__builtin_ctzll(listeners)), record);
}

}  // namespace martlet::session
