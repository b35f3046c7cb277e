// The control shard: signals, life cycle, and timers that belong to no shard.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <absl/status/status.h>

#include "base/running_time.h"
#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "control/account/account_resolver.h"
#include "control/account/account_rollout.h"
#include "control/embedder.h"
#include "control/jobs/layer_tasks.h"
#include "control/jobs/password_checker.h"
#include "control/jobs/stapler.h"
#include "control/lame_duck.h"
#include "control/monitoring/history_recorder.h"
#include "control/monitoring/monitor_port.h"
#include "control/monitoring/system_desk.h"
#include "control/peer/cluster_port.h"
#include "control/peer/gateway_port.h"
#include "control/peer/leaf_port.h"
#include "control/peer/mesh_settings.h"
#include "control/reload/reload_effects.h"
#include "control/reload/reloader.h"
#include "control/reload/settings_rollout.h"
#include "control/upgrade/upgrader.h"
#include "control/watchdog.h"
#include "delivery/shard_outbox.h"
#include "io/loop.h"
#include "ops/notify.h"
#include "ops/pid_file.h"
#include "ops/published_state.h"
#include "ops/reload_result.h"
#include "ops/socket_file.h"
#include "proto/server_info.h"
#include "session/listener_table.h"
#include "shard/control_messages.h"
#include "shard/shard.h"

namespace martlet::control {

/// The environment variables of the service manager. All are empty without one.
struct ServiceManager {
  std::string notify_socket;    // $NOTIFY_SOCKET
  std::string watchdog_period;  // $WATCHDOG_USEC
  std::string watchdog_pid;     // $WATCHDOG_PID
};

/// The listening socket for routes, if the server is in a cluster, and the initial name of the
/// cluster.
struct ClusterStart {
  base::UniqueFd fd;
  uint16_t port = 0;  // bound
  std::string name;
  bool dynamic = false;  // the name was generated
  cluster::StreamsAtStart streams;
};

/// The socket of a row in the table of listeners.
struct ListenerSocket {
  base::UniqueFd fd;     // -1: there is no such listener
  ops::SocketFile file;  // of a Unix socket; goes first

  void Close() {
    file.Remove();
    fd.Reset();
  }
};

/// The bound sockets. Those for clients do not listen yet.
struct Sockets {
  session::PerListener<ListenerSocket> listeners;
  base::UniqueFd monitor;               // -1: there is no such port
  base::UniqueFd published_state = {};  // of the binary before an upgrade; -1: there was none
  base::UniqueFd gateway = {};          // it listens; -1: there is no such port
  uint16_t gateway_port = 0;            // bound
};

/// Runs the server from "ready" to its end, on its own loop. It serves no clients and never blocks
/// a data shard: it sends its requests through the rings.
///
///   serving ──USR2──> lame duck: grace ──> closing clients one by one ──┐
///      └──────────────INT, TERM (INT also in lame duck)─────────────────┴──> stopping ──> ended
///
/// A reload reads the file and compares it with the running settings. It applies either all changes
/// or none. Every shard gets the new settings. After all have answered, the old ones are deleted,
/// and the log says what has changed. Only one reload runs at a time; a request during a reload
/// starts another one after it.
///
/// Ownership:  owns the loop, the signal descriptor, the listening sockets and the monitoring port.
/// Thread:     the one that calls Open() and Run().
class ControlShard {
 public:
  ControlShard(shard::Shared& shared, Reloader reloader, base::UniqueFd signal_fd,
               ops::PidFile pid_file, Sockets sockets, ClusterStart cluster,
               const ServiceManager& manager,
               std::function<void(const std::string& directory)> move_ports_file);

  /// Before Run(): `signal_fd` announces the requests of `embedder` instead of signals. Null: none.
  void SetEmbedder(Embedder* embedder) { embedder_ = embedder; }
  /// Before Open(), in operator mode.
  void SetAccountSources(AccountSources sources) { account_sources_ = std::move(sources); }
  /// Before Run(). Without this the server takes no requests for upgrades. See Upgrader.
  Upgrader& AllowUpgrades(handover::Program program, config::RecordedFiles files, int store_lock);

  /// Sets those members of `options` that depend on the use of the loop.
  absl::Status Open(io::LoopOptions options, std::string* fallback_reason);
  /// The same with an existing loop.
  void Open(std::unique_ptr<io::Loop> loop);
  /// Lets the shards accept clients, and returns when all shards have ended. Returns false if the
  /// server could not listen.
  bool Run();

  io::Loop& loop() { return *loop_; }

 private:
  friend Upgrader;

  static constexpr char kServing[] = "READY=1\nSTATUS=Serving clients";

  void Turn();
  bool ended() const;
  void Wait();
  void OnSignals(const io::Completion& done);
  void OnSignal(int signal);
  void OnRequests(Embedder::Requests requests);
  void OnRecord(std::span<const char> record);
  void PublishAndWake();
  void TellAll(delivery::RecordKind kind) { SendToAll(shard::NoticeRecord{kind, 0}); }
  template <class Record>
  void SendToAll(const Record& record) {
    for (unsigned id = 0; id < shared_.interconnect.shards(); ++id) outbox_.SendPlain(id, record);
  }

  void Reload();
  void FinishReload();
  void ReportReload(const absl::Status& result);
  void MakeCluster();
  void OpenCluster();
  void MakeGateways();
  cluster::Settings MeshSettings(const std::string& name, bool dynamic) const;
  void TellRemotes();
  void AwaitMesh();
  void OnMeshTimer();
  void LetClientsIn();
  bool Listen(const session::ListenerRow& row);
  session::ListenerAddress BoundAddress(const session::ListenerRow& row) const;
  void LogTls() const;
  void OnClientUrls(const cluster::TellClients& told);
  void OnRename(const std::string& name);
  void ReloadCluster(const Reloader::Next& next);
  void OnSettingsTaken();
  void PublishState() const;
  void RequestPulses();
  const session::ServerSettings& settings() const { return rollout_.current(); }
  const Options& options() const { return settings().options; }
  void BeginLameDuck();
  LameDuck::Schedule OnGraceOver();
  void BeginStop();
  void OnClientsGone();

  shard::Shared& shared_;
  const Reloader reloader_;
  const ops::Notifier notifier_;
  const std::function<void(const std::string&)> move_ports_file_;
  ops::PublishedState published_;
  ops::ReloadResult last_reload_;
  delivery::ShardOutbox outbox_;
  base::RunningTime running_;
  base::TimerWheel timers_;
  base::UniqueFd signal_fd_;
  Embedder* embedder_ = nullptr;
  ReloadEffects reload_effects_;
  Sockets sockets_;
  std::unique_ptr<io::Loop> loop_;
  std::unique_ptr<PasswordChecker> passwords_;
  std::unique_ptr<LayerTasks> layer_tasks_;
  std::unique_ptr<Inquiries> inquiries_;
  std::unique_ptr<HistoryRecorder> history_;  // with the monitoring port
  std::unique_ptr<SystemDesk> system_desk_;
  std::unique_ptr<Stapler> stapler_;
  std::unique_ptr<MonitorPort> monitor_;  // null: no monitoring port
  ClusterStart cluster_start_;            // its socket until the port takes it
  std::unique_ptr<ClusterPort> cluster_;  // null: the server is in no cluster
  std::unique_ptr<LeafPort> leaves_;
  std::unique_ptr<GatewayPort> gateways_;  // null: there is no block `gateway`
  const bool awaits_mesh_;
  io::Operation signals_ = io::Operation::Bind<&ControlShard::OnSignals>(this);

  SettingsRollout rollout_;
  AccountRollout accounts_{shared_, timers_, outbox_};
  AccountSources account_sources_;  // until the resolver takes them
  std::unique_ptr<AccountResolver> resolver_;
  std::optional<Reloader::Next> reloading_;  // until all shards have the new settings
  bool reload_again_ = false;

  bool clients_let_in_ = false;
  bool failed_ = false;  // to listen for clients
  base::Timer mesh_timer_ = base::Timer::Bind<&ControlShard::OnMeshTimer>(this);

  uint64_t watchdog_ms_ = 0;
  Watchdog watchdog_;
  LameDuck lame_duck_;
  std::unique_ptr<Upgrader> upgrader_;  // null in an embedded server

  bool stopping_ = false;
  unsigned listeners_closed_ = 0;
  unsigned shards_without_clients_ = 0;
  unsigned shards_stopped_ = 0;
};

}  // namespace martlet::control
