// The cluster port, which performs the actions of the mesh.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "cluster/mesh.h"
#include "control/peer/connector.h"
#include "control/peer/doorman.h"
#include "control/peer/links.h"
#include "control/peer/route_sorter.h"
#include "control/peer/server_passwords.h"
#include "delivery/shard_outbox.h"
#include "handover/fields.h"
#include "io/loop.h"
#include "shard/client/acceptor.h"
#include "shard/control_messages.h"
#include "shard/shard.h"

namespace martlet::control {

/// Accepts and opens routes, hands their sockets to the shards, and carries events and actions
/// between the shards and the mesh.
///
/// Ownership:  owns the listening socket, the pending connection attempts and the mesh; borrows the
///             control shard's loop, timers and outbox.
/// Thread:     the control shard's.
/// Lifetime:   after Stop() until closed().
/// Bound:      kLinksMax connections; more are closed on arrival.
class ClusterPort {
 public:
  using TellClients = std::function<void(const cluster::TellClients& told)>;
  using Rename = std::function<void(const std::string& name)>;
  using MeshStands = std::function<void()>;

  static constexpr size_t kLinksMax = 4096;

  ClusterPort(shard::Shared& shared, io::Loop& loop, base::TimerWheel& timers,
              delivery::ShardOutbox& outbox, base::UniqueFd listen_fd, cluster::Settings settings,
              TellClients tell_clients, Rename rename, MeshStands mesh_stands);
  ~ClusterPort();

  /// After Import() it continues where the previous binary was suspended.
  void Open();
  /// Takes ownership of the event in the record.
  void OnEvent(const shard::RouteEventRecord& record);
  void Reload(cluster::Settings settings);
  void EnterLameDuck();
  /// Stops accepting and connecting. The shards close the links.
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

  // For gateways.
  /// Calls `changed` whenever the mesh has handled something.
  void Watch(std::function<void()> changed) { changed_ = std::move(changed); }
  std::vector<cluster::GatewayNews> TakeGatewayNews() { return mesh_.TakeGatewayNews(); }
  void Send(cluster::LinkId link, std::string bytes);

  const cluster::Mesh& mesh() const { return mesh_; }
  uint16_t port() const { return settings_.port; }
  const cluster::Settings& settings() const { return settings_; }

 private:
  struct Performer;

  void Resume();
  void OnAccepted(base::UniqueFd fd);
  void Sort(base::UniqueFd fd);
  void Expel(const std::string& address, const std::string& why);
  void AdmitForStreams(base::UniqueFd fd, unsigned stream_shard);
  void Admit(base::UniqueFd fd);
  void LogAcceptError(int error, uint64_t pause_ms) const;
  void ListenAgain();
  void RefuseOrListen();
  void OnVerdicts(const io::Completion& done);
  void OnTimer();
  void OnConnected(const cluster::Connect& action, base::UniqueFd fd);
  cluster::LinkId Adopt(base::UniqueFd fd, const cluster::Endpoint& remote,
                        const std::string* dialed_host = nullptr);
  void Handle(const cluster::Event& event);
  void PerformAll();
  void Forward(cluster::LinkId link, cluster::Action action);
  void RefuseFor(uint64_t ms);
  void TellShard(unsigned shard, cluster::Action action);
  void Write(const cluster::LogLine& line);

  static constexpr uint64_t kFirstPauseMs = 10;

  shard::Shared& shared_;
  io::Loop& loop_;
  base::TimerWheel& timers_;
  delivery::ShardOutbox& outbox_;
  base::UniqueFd listen_fd_;
  cluster::Settings settings_;
  const TellClients tell_clients_;
  const Rename rename_;
  const MeshStands mesh_stands_;
  std::function<void()> changed_;
  cluster::Mesh mesh_;
  Connector connector_;
  ServerPasswords passwords_;
  cluster::Mesh::Actions actions_;
  Links links_;
  bool stopping_ = false;
  bool suspended_ = false;  // until Open() in the next binary
  bool refusing_ = false;   // for a short time: see cluster::RefuseRoutes
  uint64_t refusal_left_ms_ = 0;
  Doorman doorman_;
  RouteSorter sorter_;
  shard::Acceptor acceptor_;
  io::Operation verdicts_ = io::Operation::Bind<&ClusterPort::OnVerdicts>(this);
  base::Timer retry_ = base::Timer::Bind<&ClusterPort::RefuseOrListen>(this);
  base::Timer timer_ = base::Timer::Bind<&ClusterPort::OnTimer>(this);
};

}  // namespace martlet::control
