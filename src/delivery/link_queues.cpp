#include "delivery/link_queues.h"

#include <utility>

#include "base/hash.h"
#include "delivery/gateway_recipient.h"
#include "delivery/leaf_output.h"
#include "delivery/leaf_peer.h"
#include "delivery/peer_fanout.h"
#include "delivery/route_recipient.h"
#include "subject/supercluster.h"

namespace martlet::delivery {

std::string NameOfLeafLink(std::string_view account, std::string_view origin) {
  return base::Hexadecimal(base::HashBytes(origin, base::HashBytes(account, 0)));
}

LinkQueues::Link& LinkQueues::Add(subject::RouteKey key) {
  const auto [link, is_new] = full_.try_emplace(key);
  if (is_new) {
    link->second.sent_at = core_.timers.now();
    core_.outbox.interconnect().full_links().Set(key, true);
    if (!timer_.armed()) core_.timers.Arm(timer_, 1);
  }
  return link->second;
}

void LinkQueues::OnFull(subject::RouteKey key, const Message& message, const Source& source) {
  Link& link = Add(key);
  if (const auto leaf = core_.leaves.find(key); leaf != core_.leaves.end() && link.name.empty())
    link.name = NameOfLeafLink(core_.accounts[message.account].name, leaf->second.peer->origin);
  if (message.reply.empty() || source.origin != Origin::kClient || source.id == 0 ||
      !core_.options->stall_fast_producers || core_.timers.now() >= link.sent_at + kSilenceMs)
    return;
  Publisher& publisher =
      link.publishers.try_emplace(source.id, Publisher{source.shard}).first->second;
  if (publisher.bytes >= kPublisherBytes) return;
  publisher.bytes += BytesOnLink(message);
  if (publisher.bytes >= kPublisherBytes) peers_.HoldPublisher(source.id, source.shard);
}

bool LinkQueues::HoldsForFullLink(subject::RouteKey key, const Source& source) const {
  const auto link = full_.find(key);
  if (link == full_.end() || source.origin != Origin::kClient) return false;
  const auto publisher = link->second.publishers.find(source.id);
  return publisher != link->second.publishers.end() && publisher->second.bytes >= kPublisherBytes;
}

std::optional<uint64_t> LinkQueues::SentIfFull(subject::RouteKey key) const {
  const auto of = [](const Session& link, bool is_full) {
    return is_full && !link.closing() ? std::optional(link.sent_bytes()) : std::nullopt;
  };
  if (const auto route = core_.routes.find(key); route != core_.routes.end())
    return of(*route->second, !route->second->has_room());
  if (const auto gateway = core_.gateways.find(key); gateway != core_.gateways.end())
    return of(*gateway->second, gateway->second->pending_bytes() > full_bytes() / 2);
  const auto leaf = core_.leaves.find(key);
  if (leaf == core_.leaves.end()) return std::nullopt;
  const LeafOutput& output = *leaf->second.output;
  return of(output.connection(), output.pending_bytes() > full_bytes() / 2);
}

void LinkQueues::OnTimer() {
  const uint64_t now = core_.timers.now();
  for (auto at = full_.begin(); at != full_.end();) {
    auto& [key, link] = *at;
    const std::optional<uint64_t> sent = SentIfFull(key);
    if (sent && std::exchange(link.sent_bytes, *sent) != *sent) link.sent_at = now;
    if (!sent || now >= link.sent_at + kSilenceMs) Release(link);
    if (!sent) {
      core_.outbox.interconnect().full_links().Set(key, false);
      at = full_.erase(at);
      continue;
    }
    if (!link.name.empty() && now >= link.notices_at) {
      link.notices_at = now + kNoticeMs;
      TellMembers(link.name);
    }
    ++at;
  }
  if (!full_.empty() && !timer_.armed()) core_.timers.Arm(timer_, 1);
}

void LinkQueues::TellMembers(const std::string& name) {
  const auto system = core_.accounts.Find(core_.options->system_account);
  if (!system) return;
  const std::string size = std::to_string(name.size());
  const std::string line = name + "\r\n";
  const Message notice = {.account = *system,
                          .subject = subject::kFullLinkSubject,
                          .size_text = size,
                          .payload = std::string_view(line).substr(0, name.size())};
  for (const subject::Filter* const filter : core_.cache.Match(*system, notice.subject).remote) {
    if (filter->text() == notice.subject) peers_.AddTarget(filter->route(), {});
  }
  peers_.SendToTargets(
      notice, {.client = nullptr, .id = 0, .shard = core_.shard, .origin = Origin::kServer});
}

void LinkQueues::Release(Link& link) {
  for (const auto& [id, publisher] : std::exchange(link.publishers, {})) {
    if (publisher.bytes >= kPublisherBytes) peers_.ReleasePublisher(id, publisher.shard);
  }
}

}  // namespace martlet::delivery
