#include "shard/client/admission.h"

#include <algorithm>
#include <cerrno>
#include <memory>
#include <optional>
#include <sys/socket.h>
#include <utility>

#include "base/go_text.h"
#include "base/net_address.h"
#include "session/listener_table.h"
#include "shard/client/client_connection.h"
#include "shard/client/dialed_link.h"
#include "shard/peer/route_connection.h"
#include "shard/shard.h"
#include "shard/socket_options.h"

namespace martlet::shard {

void Admission::Listen(const ListenRecord& record) {
  if (session::RowOf(record.listener).family == session::ListenerRow::Family::kUnix)
    shard_.hangups().Open(shard_.loop());
  listeners_.push_back(std::make_unique<Listener>(shard_, record.listener));
  listeners_.back()->Open(record.fd);
}

bool Admission::is_listening() const {
  return std::any_of(listeners_.begin(), listeners_.end(),
                     [](const auto& listener) { return listener->open(); });
}

// Each that is open answers with OnListenerClosed.
void Admission::StopListening() {
  if (!is_listening()) return OnListenerClosed();
  for (const auto& listener : listeners_) {
    if (listener->open()) listener->Close();
  }
}

void Admission::Suspend() {
  if (!std::exchange(is_suspended_, true)) StopListening();
}

void Admission::OnListenerClosed() {
  if (!is_listening() && !is_suspended_) shard_.Tell(delivery::RecordKind::kListenerClosed);
}

bool Admission::MayReportAcceptError(uint64_t pause_ms) {
  return placement_.MayReportAcceptError(shard_.now_ms(), pause_ms);
}

void Admission::OnAccepted(base::UniqueFd fd, session::ListenerId listener) {
  const std::optional<unsigned> preferred = shard_.arrivals().PreferredShard(fd.get());
  AdoptRecord record = {
      .listener = listener, .fd = fd.Release(), .client_id = placement_.NextClientId()};
  unsigned target = 0;
  if (listener == session::ListenerId::kLeaves) {
    target = placement_.AdmitLink(preferred);
  } else {
    const int64_t limit = shard_.context().settings->options.max_connections;
    target = placement_.Admit(limit, &record.over_limit, preferred);
    // An idle server has not looked for a while.
    auto& memory = shard_.context().outbox.interconnect().memory();
    resources_.WatchMemory(memory, shard_.now_ms());
    record.over_limit = record.over_limit || !memory.AdmitConnection();
  }
  if (target == id_) return Adopt(record);
  shard_.context().outbox.SendPlain(target, record);
}

void Admission::Adopt(const AdoptRecord& record) {
  base::UniqueFd fd(record.fd);
  const bool is_link = record.listener == session::ListenerId::kLeaves;
  base::SocketAddress address;
  // A peer that is gone already has no address; and a server that stops takes nobody in.
  if (stopping_ || ::getpeername(fd.get(), address.get(), &address.length) != 0)
    return Leave(is_link);
  const bool is_unix = address.family() == AF_UNIX;  // also the socket pairs of an embedded server
  session::Peer peer = {address.host(), address.port()};
  if (base::IsOnThisHost(fd.get(), peer.ip)) KeepSendBufferSmall(fd.get());
  ClientConnection* const connection =
      MakeClient(fd, is_unix, {record.client_id, std::move(peer), record.listener});
  connection == nullptr ? Leave(is_link) : connection->Start(record.over_limit);
}

void Admission::Import(handover::Reader& in) {
  const int number = in.Descriptor();
  session::ClientHandover::Identity identity =
      session::ClientHandover::ImportIdentity(shard_.context(), in);
  if (number < 0) in.Fail("a client has no socket");
  if (!in.ok()) return;
  base::UniqueFd fd(number);
  if (identity.dialled) {
    auto* link = new DialedLink(shard_, std::move(fd), identity.id, std::move(identity.peer));
    shard_.Own(link);
    placement_.Keep(id_);
    TurnIntoLink();
    return link->Import(*std::move(identity.dialled), in);
  }
  const bool is_unix = identity.listener == session::ListenerId::kUnixSocket;
  ClientConnection* const connection = MakeClient(fd, is_unix, std::move(identity));
  if (connection == nullptr) {
    (void)fd.Release();  // a rollback may still need it
    return in.Fail("a local client cannot be watched");
  }
  placement_.Keep(id_);
  connection->Import(in);
}

ClientConnection* Admission::MakeClient(base::UniqueFd& fd, bool is_unix,
                                        session::ClientHandover::Identity identity) {
  if (is_unix && !shard_.hangups().Add(shard_.loop(), fd.get())) {
    LOG_ERROR(shard_.context().log, "Cannot watch a local client: %s",
              base::GoErrno(errno).c_str());
    return nullptr;
  }
  auto* connection = new ClientConnection(shard_, std::move(fd), identity.id,
                                          std::move(identity.peer), identity.listener);
  if (is_unix) connection->SetWatched();
  if (session::RowOf(identity.listener).family == session::ListenerRow::Family::kUnix) {
    connection->SetUnixPeer();
  }
  shard_.Own(connection);
  return connection;
}

bool Admission::AdmitHandshake() {
  constexpr uint64_t kReportMs = 1000;
  const int64_t limit = shard_.context().settings->options.tls.connections_per_second;
  if (placement_.AdmitHandshake(shard_.now_ms(), limit)) return true;
  if (!refusals_timer_.armed()) shard_.context().timers.Arm(refusals_timer_, kReportMs);
  return false;
}

void Admission::ReportRefusedHandshakes() {
  const int64_t refused = placement_.TakeRefusedHandshakes();
  if (refused == 0) return;  // another shard has told
  LOG_WARN(shard_.context().log, "Rejected %lld connections due to TLS rate limiting",
           static_cast<long long>(refused));
}

void Admission::Adopt(const AdoptRouteRecord& record) { Own(shard_.routes().Adopt(record)); }

void Admission::Adopt(const AdoptGatewayRecord& record) { Own(shard_.gateways().Adopt(record)); }

void Admission::Own(Connection* connection) {
  if (connection == nullptr) return;
  shard_.Own(connection);
  if (stopping_) connection->session().Close(delivery::CloseReason::kServerShutdown);
}

// The session reports the end of each such link, so there is one even for a socket that is of no
// use.
void Admission::Adopt(const session::AdoptLeafRecord& record) {
  base::UniqueFd fd(record.fd);
  const std::unique_ptr<leaf::Solicitation> solicitation(record.solicitation);
  base::SocketAddress address;
  const bool is_connected = ::getpeername(fd.get(), address.get(), &address.length) == 0;
  session::Peer peer =
      is_connected ? session::Peer{address.host(), address.port()} : session::Peer{};
  if (base::IsOnThisHost(fd.get(), peer.ip)) KeepSendBufferSmall(fd.get());
  FitForLink(fd.get(), shard_.context().settings->options);
  auto* connection = new DialedLink(shard_, std::move(fd), record.link, std::move(peer));
  shard_.Own(connection);
  connection->Start(std::move(*solicitation));
  if (stopping_) connection->session().Close(delivery::CloseReason::kServerShutdown);
}

}  // namespace martlet::shard
