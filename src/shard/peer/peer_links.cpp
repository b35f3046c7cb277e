#include "shard/peer/peer_links.h"

#include <algorithm>
#include <sys/socket.h>

#include "base/net_address.h"
#include "shard/peer/peer_connection.h"
#include "shard/shard.h"

namespace martlet::shard {

std::optional<session::Peer> PeerLinks::PeerOf(int fd, uint64_t id) {
  base::SocketAddress address;
  if (::getpeername(fd, address.get(), &address.length) == 0)
    return session::Peer{address.host(), address.port()};
  ReportClosed({id, proto::CloseReason::kClientClosed});
  return std::nullopt;
}

void PeerLinks::Add(PeerConnection& connection) {
  links_.emplace(connection.id(), &connection);
  if (flush_until_ms_ != 0) connection.session().Close(proto::CloseReason::kServerShutdown);
}

void PeerLinks::OnEnded(PeerConnection& connection) {
  links_.erase(connection.id());
  ending_.push_back(&connection);
  ReportClosed({connection.id(), connection.session().close_reason()});
}

void PeerLinks::OnSettings(const Options& before) {
  size_t closed = 0;
  for (const auto& [id, connection] : links_) {
    const auto& pins = connection->PinsIn(shard_.context().settings->options);
    if (pins.empty() || pins == connection->PinsIn(before)) continue;
    if (const std::string key = connection->PeerKey();
        !key.empty() && std::ranges::count(pins, key) > 0)
      continue;
    connection->session().Close(proto::CloseReason::kTlsHandshakeFailure);
    ++closed;
  }
  if (closed == 0) return;
  LOG_INFO(shard_.context().log, "Disconnect %zu clients due to pinned certs reload", closed);
}

void PeerLinks::CloseAll() {
  for (const auto& [id, connection] : links_)
    connection->session().Close(proto::CloseReason::kServerShutdown);
}

void PeerLinks::Count(Staying& staying) const {
  Staying::Count& count = staying.*count_ = {};
  for (const auto& [id, connection] : links_) {
    if (!connection->session().closing()) ++(connection->can_stay() ? count.stay : count.reconnect);
  }
}

bool PeerLinks::Has(const Connection& connection) const {
  const auto is_it = [&](const PeerConnection* link) { return link == &connection; };
  return std::ranges::any_of(ending_, is_it) ||
         std::ranges::any_of(links_, [&](const auto& link) { return is_it(link.second); });
}

bool PeerLinks::CloseThoseThatCannotStay() {
  if (flush_until_ms_ == 0) flush_until_ms_ = shard_.now_ms() + ShardHandover::kFlushMs;
  bool all_stay = true;
  for (const auto& [id, connection] : links_) {
    if (connection->can_stay()) continue;
    connection->session().Close(proto::CloseReason::kServerShutdown);
    all_stay = false;
  }
  if (shard_.now_ms() >= flush_until_ms_) {
    for (PeerConnection* connection : ending_) connection->Abort();
  }
  return all_stay && ending_.empty();
}

void PeerLinks::ExportLinks(handover::Writer& out) {
  std::vector<uint64_t> closed;  // noted here, because an export uses its connection up
  {
    const handover::Writer::Group staying(out);
    for (const auto& [id, connection] : links_) {
      if (!connection->can_stay()) {
        closed.push_back(id);
        continue;
      }
      const handover::Writer::Group one(out);
      out.Descriptor(connection->descriptor());
      connection->Export(out);
    }
  }
  // The control shard has not heard of their end.
  const handover::Writer::Group lost(out);
  for (const uint64_t id : closed) out.Number(id);
}

bool PeerLinks::MayImport(int fd, uint64_t id, handover::Reader& in) const {
  if (fd < 0) in.Fail("a " + kind_ + " has no socket");
  if (links_.contains(id)) in.Fail("two " + kind_ + "s have the same number");
  return in.ok();
}

void PeerLinks::ImportLinks(handover::Reader& in) {
  for (handover::Reader staying = in.Group(); staying.more();) {
    handover::Reader one = staying.Group();
    const int fd = one.Descriptor();
    PeerConnection* const connection = ImportConnection(fd, one);
    if (connection == nullptr) return;
    links_.emplace(connection->id(), connection);
    shard_.Own(connection);
    if (!one.Isolate([&](handover::Reader& link) { connection->Import(link); }))
      shard_.handover().LeaveOut(fd);
  }
  for (handover::Reader lost = in.Group(); lost.more();)
    ReportClosed({lost.Number(), proto::CloseReason::kServerShutdown});
}

void PeerLinks::LeaveOutAll() {
  for (const auto& [id, connection] : links_) shard_.handover().LeaveOut(connection->descriptor());
}

}  // namespace martlet::shard
