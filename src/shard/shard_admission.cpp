// How a shard gets its connections: it listens, places clients and adopts sockets.
#include <algorithm>
#include <cerrno>
#include <memory>
#include <sys/socket.h>
#include <utility>

#include "base/go_text.h"
#include "base/net_address.h"
#include "session/listener_table.h"
#include "shard/client_connection.h"
#include "shard/route_connection.h"
#include "shard/shard.h"

namespace martlet::shard {
namespace {

// By itself the kernel lets a connection that is never empty grow to megabytes in flight. To
// another host that covers the round trip; on the same host it only makes each byte leave the
// processor's cache and come back (1:1, 16 KiB: a quarter of the CPU). What it does not take waits
// here. The buffer of a Unix socket does not grow by itself, and this about doubles it.
void KeepSendBufferSmall(int fd) {
  constexpr int kBytes = 256 << 10;  // the kernel doubles it, for its own needs
  ::setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &kBytes, sizeof kBytes);
}

}  // namespace

void Shard::Listen(const ListenRecord& record) {
  if (session::RowOf(record.listener).family == session::ListenerRow::Family::kUnix)
    hangups_.Open(*loop_);
  listeners_.push_back(std::make_unique<Listener>(*this, record.listener));
  listeners_.back()->Open(record.fd);
}

bool Shard::is_listening() const {
  return std::any_of(listeners_.begin(), listeners_.end(),
                     [](const auto& listener) { return listener->open(); });
}

// Each that is open answers with OnListenerClosed.
void Shard::StopListening() {
  if (streams_ != nullptr) return;  // it has never listened
  if (!is_listening()) return OnListenerClosed();
  for (const auto& listener : listeners_) {
    if (listener->open()) listener->Close();
  }
}

void Shard::OnListenerClosed() {
  if (!is_listening()) Tell(delivery::RecordKind::kListenerClosed);
}

void Shard::OnAccepted(base::UniqueFd fd, session::ListenerId listener) {
  bool over_limit = false;
  const unsigned target = shared_.placement.Admit(context_.settings->options.max_connections,
                                                  &over_limit, arrivals_.PreferredShard(fd.get()));
  // An idle server has not looked for a while.
  resources_.WatchMemory(shared_.interconnect.memory(), now_ms());
  over_limit |= shared_.interconnect.memory().is_short();
  const AdoptRecord record = {.over_limit = over_limit,
                              .listener = listener,
                              .fd = fd.Release(),
                              .client_id = shared_.placement.NextClientId()};
  if (target == id_) return Adopt(record);
  context_.outbox.SendPlain(target, record);
}

void Shard::Adopt(const AdoptRecord& record) {
  base::UniqueFd fd(record.fd);
  base::SocketAddress address;
  // A peer that is gone already has no address; and a server that stops takes nobody in.
  if (stopping_ || ::getpeername(fd.get(), address.get(), &address.length) != 0) {
    shared_.placement.Leave(id_);
    return;
  }
  const bool is_unix = address.family() == AF_UNIX;  // also the socket pairs of an embedded server
  if (is_unix && !hangups_.Add(*loop_, fd.get())) {
    LOG_ERROR(context_.log, "Cannot watch a local client: %s", base::GoErrno(errno).c_str());
    shared_.placement.Leave(id_);
    return;
  }
  session::Peer peer = {address.host(), address.port()};
  if (base::IsOnThisHost(fd.get(), peer.ip)) KeepSendBufferSmall(fd.get());
  auto* connection = new ClientConnection(*this, std::move(fd), record.client_id, std::move(peer),
                                          record.listener);
  if (is_unix) connection->SetWatched();
  if (session::RowOf(record.listener).family == session::ListenerRow::Family::kUnix) {
    connection->SetUnixPeer();
  }
  Own(connection);
  connection->Start(record.over_limit);
}

bool Shard::AdmitHandshake() {
  constexpr uint64_t kReportMs = 1000;
  const int64_t limit = context_.settings->options.tls.connections_per_second;
  if (shared_.placement.AdmitHandshake(now_ms(), limit)) return true;
  if (!refusals_timer_.armed()) context_.timers.Arm(refusals_timer_, kReportMs);
  return false;
}

void Shard::ReportRefusedHandshakes() {
  const int64_t refused = shared_.placement.TakeRefusedHandshakes();
  if (refused == 0) return;  // another shard has told
  LOG_WARN(context_.log, "Rejected %lld connections due to TLS rate limiting",
           static_cast<long long>(refused));
}

void Shard::AdoptRoute(const AdoptRouteRecord& record) {
  Connection* connection = routes_.Adopt(record);
  if (connection == nullptr) return;
  Own(connection);
  if (stopping_) connection->session().Close(delivery::CloseReason::kServerShutdown);
}

}  // namespace martlet::shard
