// How a shard gets its connections.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "handover/fields.h"
#include "session/client/client_handover.h"
#include "session/leaf/leaf_records.h"
#include "shard/client/listener.h"
#include "shard/client/placement.h"
#include "shard/control_messages.h"
#include "shard/peer/gateway_records.h"
#include "shard/policy/resource_watch.h"

namespace martlet::shard {

class ClientConnection;
class Connection;
class Shard;

/// Listens, chooses the shard for each accepted socket, and makes connections of the sockets that
/// come to this one.
///
/// Thread: its shard's.
class Admission {
 public:
  Admission(unsigned id, Shard& shard, Placement& placement, ResourceWatch& resources)
      : id_(id), shard_(shard), placement_(placement), resources_(resources) {}
  Admission(const Admission&) = delete;
  Admission& operator=(const Admission&) = delete;

  // For the control shard's requests.
  void Listen(const ListenRecord& record);
  bool is_listening() const;
  /// Answers with kListenerClosed when no listener is open any more.
  void StopListening();
  void Adopt(const AdoptRecord& record);
  void Adopt(const AdoptRouteRecord& record);
  void Adopt(const AdoptGatewayRecord& record);
  void Adopt(const session::AdoptLeafRecord& record);
  /// For an upgrade: accepts no more, and leaves the sockets open.
  void Suspend();
  /// Makes a connection of a client or a link that the previous binary has handed over.
  [[gnu::cold]] void Import(handover::Reader& in);
  /// The server stops: sockets that still come are closed.
  void BeginStop() { stopping_ = true; }
  /// The shard has run its last turn.
  void Close() { refusals_timer_.Disarm(); }

  // For the listeners.
  void OnAccepted(base::UniqueFd fd, session::ListenerId listener);
  void OnListenerClosed();
  bool MayReportAcceptError(uint64_t pause_ms);

  // For connections.
  /// Whether a client may begin a TLS handshake: see connection_rate_limit.
  bool AdmitHandshake();
  /// A connection to the WebSocket port has asked for a link.
  void TurnIntoLink() { placement_.TurnIntoLink(id_); }
  void Leave(bool is_link) { is_link ? placement_.LeaveLink(id_) : placement_.Leave(id_); }

 private:
  void Own(Connection* connection);
  /// Null: the socket cannot be watched, and stays the caller's.
  ClientConnection* MakeClient(base::UniqueFd& fd, bool is_unix,
                               session::ClientHandover::Identity identity);
  void ReportRefusedHandshakes();

  const unsigned id_;
  Shard& shard_;
  Placement& placement_;
  ResourceWatch& resources_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  bool stopping_ = false;
  bool is_suspended_ = false;
  base::Timer refusals_timer_ = base::Timer::Bind<&Admission::ReportRefusedHandshakes>(this);
};

}  // namespace martlet::shard
