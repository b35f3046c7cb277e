// The routes of a shard during an upgrade.
#include <algorithm>
#include <utility>
#include <vector>

#include "shard/route_connection.h"
#include "shard/routes.h"
#include "shard/shard.h"

namespace martlet::shard {

Staying::Count Routes::Count() const {
  Staying::Count count;
  for (const auto& [link, connection] : links_) {
    if (!connection->route().closing()) ++(connection->can_stay() ? count.stay : count.reconnect);
  }
  return count;
}

bool Routes::Has(const Connection& connection) const {
  const auto is_it = [&](const RouteConnection* route) { return route == &connection; };
  return std::ranges::any_of(ending_, is_it) ||
         std::ranges::any_of(links_, [&](const auto& link) { return is_it(link.second); });
}

bool Routes::CloseThoseThatCannotStay() {
  if (flush_until_ms_ == 0) flush_until_ms_ = shard_.now_ms() + ShardHandover::kFlushMs;
  bool all_stay = true;
  for (const auto& [link, connection] : links_) {
    if (connection->can_stay()) continue;
    connection->route().Close(proto::CloseReason::kServerShutdown);
    all_stay = false;
  }
  if (shard_.now_ms() >= flush_until_ms_) {
    for (RouteConnection* connection : ending_) connection->Abort();
  }
  return all_stay && ending_.empty();
}

bool Routes::is_idle() const {
  return !shard_.context().interest->busy() && !has_frames() &&
         std::ranges::all_of(links_, [](const auto& link) { return link.second->can_stay(); });
}

void Routes::Export(handover::Writer& out) {
  const bool keeps_links = (shard_.handover().features() & handover::kLeafLinks) != 0;
  const handover::Writer::Group group(out);
  shard_.context().interest->Export(out);
  shard_.context().barriers->Export(out);
  std::vector<cluster::LinkId> closed;  // noted here, because an export uses its connection up
  {
    const handover::Writer::Group staying(out);
    for (const auto& [link, connection] : links_) {
      if (!connection->can_stay()) {
        closed.push_back(link);
        continue;
      }
      if (!keeps_links) connection->route().interest().WithdrawDownlinks();
      const handover::Writer::Group one(out);
      out.Descriptor(connection->descriptor());
      connection->Export(out);
    }
  }
  {
    // The control shard has not heard of their end.
    const handover::Writer::Group lost(out);
    for (const cluster::LinkId link : closed) out.Number(link);
  }
  if (keeps_links) shard_.context().interest->downlinks().Export(out);
}

void Routes::Import(handover::Reader& in) {
  handover::Reader fields = in.Group();
  // Without it nobody knows what the peers were told, so the routes have to begin anew.
  bool has_interest =
      fields.IsolateNext([&](handover::Reader& part) { shard_.context().interest->Import(part); });
  fields.IsolateNext([&](handover::Reader& part) { shard_.context().barriers->Import(part); });
  for (handover::Reader staying = fields.Group(); staying.more();) {
    handover::Reader one = staying.Group();
    const int fd = one.Descriptor();
    session::RouteHandover::Identity identity = session::RouteHandover::ImportIdentity(one);
    if (fd < 0) one.Fail("a route has no socket");
    if (links_.contains(identity.id)) one.Fail("two routes have the same number");
    if (!one.ok()) return;
    auto* connection = new RouteConnection(shard_, base::UniqueFd(fd), std::move(identity));
    links_.emplace(connection->link(), connection);
    shard_.Own(connection);
    if (!one.Isolate([&](handover::Reader& route) { connection->Import(route); }))
      shard_.handover().LeaveOut(fd);
  }
  for (handover::Reader lost = fields.Group(); lost.more();)
    Tell(cluster::LinkClosed{lost.Number(), proto::CloseReason::kServerShutdown});
  has_interest &= fields.IsolateNext([&](handover::Reader& part) {
    shard_.context().interest->downlinks().Import(part, shard_.context().accounts);
  });
  if (has_interest) return;
  for (const auto& [link, connection] : links_)
    shard_.handover().LeaveOut(connection->descriptor());
}

void Routes::FinishImport() { shard_.context().interest->FinishImport(); }

}  // namespace martlet::shard
