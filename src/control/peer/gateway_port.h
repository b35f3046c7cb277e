// The gateway port, which performs the actions of gateway::Gateways.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "control/peer/cluster_port.h"
#include "control/peer/connector.h"
#include "control/peer/doorman.h"
#include "control/peer/links.h"
#include "control/peer/server_passwords.h"
#include "delivery/shard_outbox.h"
#include "gateway/gateways.h"
#include "handover/fields.h"
#include "io/loop.h"
#include "session/server_settings.h"
#include "shard/client/acceptor.h"
#include "shard/peer/gateway_records.h"
#include "shard/shard.h"

namespace martlet::control {

/// Accepts and dials links to other clusters, hands their sockets to the shards, and carries events
/// and actions between the shards, the mesh and the decider.
///
/// Ownership:  owns the listening socket, the pending attempts and the decider; borrows the control
///             shard's loop, timers and outbox, and the cluster port.
/// Thread:     the control shard's.
/// Lifetime:   after Stop() until closed().
/// Bound:      kLinksMax connections; more are closed on arrival.
class GatewayPort {
 public:
  static constexpr size_t kLinksMax = 16'384;

  /// `port` is the bound one. `cluster` is null without a block `cluster`.
  GatewayPort(shard::Shared& shared, io::Loop& loop, base::TimerWheel& timers,
              delivery::ShardOutbox& outbox, base::UniqueFd listen_fd, uint16_t port,
              const session::ServerSettings& settings, ClusterPort* cluster);
  ~GatewayPort() { timer_.Disarm(); }

  /// After that of the cluster port. After Import() it continues where the previous binary was
  /// suspended.
  void Open();
  /// Takes ownership of the event in the record.
  void OnEvent(const shard::GatewayEventRecord& record);
  /// REQUIRES: the shards have these settings.
  void Reload(const session::ServerSettings& settings);
  /// Stops accepting and dialling, and closes the links.
  void Stop();
  bool closed() const { return stopping_ && !verdicts_.in_flight() && is_idle(); }
  /// Call it at the end of a turn.
  void Reap() { connector_.Reap(); }

  /// For an upgrade: accepts and dials no more. Connections wait in the socket's backlog.
  void Suspend();
  bool is_idle() const { return !acceptor_.active() && connector_.closed() && doorman_.closed(); }
  /// Without the listening socket. REQUIRES: Suspend().
  void Export(handover::Writer& out) const;
  /// Before Open(). It sends nothing.
  void Import(handover::Reader& in);
  int listen_fd() const { return listen_fd_.get(); }

  // For the monitor.
  uint16_t port() const { return port_; }
  /// This server's address for other clusters, as host:port.
  std::string url() const { return gateways_.url(); }
  std::vector<gateway::RemoteView> Remotes() const { return gateways_.Remotes(timers_.now()); }

 private:
  struct Performer;

  void TakeTls(const session::ServerSettings& settings);
  void LogStart() const;
  void LogAddress() const;
  void OnMeshChanged();
  void OnAccepted(base::UniqueFd fd);
  void Admit(base::UniqueFd fd);
  void OnConnected(const cluster::Connect& action, base::UniqueFd fd);
  gateway::LinkId Adopt(base::UniqueFd fd, const cluster::Endpoint& remote,
                        shard::GatewayDial* dial);
  void OnVerdicts(const io::Completion& done);
  void OnTimer();
  void Handle(const gateway::Event& event);
  void PerformAll();
  void Forward(gateway::LinkId link, gateway::LinkAction action);
  void Write(const cluster::LogLine& line);

  shard::Shared& shared_;
  io::Loop& loop_;
  base::TimerWheel& timers_;
  delivery::ShardOutbox& outbox_;
  base::UniqueFd listen_fd_;
  const uint16_t port_;
  ClusterPort* const cluster_;
  session::TlsPointer tls_;                                // for clusters that are not listed
  std::map<std::string, session::TlsPointer> listed_tls_;  // by name
  gateway::Gateways gateways_;
  gateway::Actions actions_;
  Connector connector_;
  ServerPasswords passwords_;
  Links links_;
  bool stopping_ = false;
  bool suspended_ = false;
  bool is_performing_ = false;
  Doorman doorman_;
  shard::Acceptor acceptor_;
  io::Operation verdicts_ = io::Operation::Bind<&GatewayPort::OnVerdicts>(this);
  base::Timer timer_ = base::Timer::Bind<&GatewayPort::OnTimer>(this);
};

}  // namespace martlet::control
