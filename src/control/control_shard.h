// The control shard: signals, life cycle, and timers that belong to no shard.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <absl/status/status.h>

#include "base/random.h"
#include "base/running_time.h"
#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "control/cluster_port.h"
#include "control/embedder.h"
#include "control/layer_tasks.h"
#include "control/monitor_port.h"
#include "control/password_checker.h"
#include "control/reloader.h"
#include "control/stapler.h"
#include "control/system_desk.h"
#include "io/loop.h"
#include "ops/notify.h"
#include "ops/pid_file.h"
#include "ops/published_state.h"
#include "proto/server_info.h"
#include "session/shard_outbox.h"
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

/// The bound sockets. Those for clients do not listen yet.
struct Sockets {
  base::UniqueFd clients;    // -1: there is no such port
  base::UniqueFd websocket;  // the same
  base::UniqueFd monitor;    // the same
};

/// "listen tcp 0.0.0.0:4222", the start of Go's error texts for a listener.
std::string ListenText(const std::string& host, int port);
/// Returns the last log line if the server cannot listen for clients. `why` is in Go's words.
std::string ListenError(const std::string& host, int port, const std::string& why);

/// Whether clients must wait until the configured mesh is complete, or for a maximum time. Until
/// then their socket is bound but does not listen.
bool AwaitsMesh(const Options& options);

/// Runs the server from "ready" to its end, on its own loop. It serves no clients and never blocks
/// a data shard: it sends its requests through the rings.
///
///   serving ──USR2──> lame duck: grace ──> closing clients one by one ──┐
///      └──────────────INT, TERM (INT also in lame duck)─────────────────┴──> stopping ──> ended
///
/// A reload reads the file and compares it with the running settings. It applies either all changes
/// or none. Every shard gets the new facts. After all have answered, the old ones are deleted, and
/// the log says what has changed. Only one reload runs at a time; a request during a reload starts
/// another one after it.
///
/// Ownership:  owns the loop, the signal descriptor, the listening socket and the monitoring port.
/// Thread:     the one that calls Open() and Run().
class ControlShard {
 public:
  ControlShard(shard::Shared& shared, Reloader reloader, base::UniqueFd signal_fd,
               ops::PidFile pid_file, Sockets sockets, ClusterStart cluster,
               const ServiceManager& manager,
               std::function<void(const std::string& directory)> move_ports_file);

  /// Before Run(): `signal_fd` announces the requests of `embedder` instead of signals. Null: none.
  void SetEmbedder(Embedder* embedder) { embedder_ = embedder; }

  /// Sets those members of `options` that depend on the use of the loop.
  absl::Status Open(io::LoopOptions options, std::string* fallback_reason);
  /// The same with an existing loop.
  void Open(std::unique_ptr<io::Loop> loop);
  /// Lets the shards accept clients, and returns when all shards have ended. Returns false if the
  /// server could not listen.
  bool Run();

  const io::Loop& loop() const { return *loop_; }

 private:
  void Turn();
  bool ended() const;
  void Wait();
  void OnSignals(const io::Completion& done);
  void OnSignal(int signal);
  void OnRequests(Embedder::Requests requests);
  void OnRecord(std::span<const char> record);
  void PublishAndWake();
  void TellAll(session::RecordKind kind);

  void Reload();
  void Perform(const Reloader::Next& next);
  void LogProxies(const config::Change& change) const;
  void MovePidFile(const std::string& path);
  void FinishReload();
  void SendFacts(const Options& options, session::Listeners listeners, bool tell_clients);
  void OpenCluster();
  void AwaitMesh();
  void OnMeshTimer();
  void LetClientsIn();
  bool ListenForWebsockets();
  void LogTls() const;
  void OnClientUrls(const cluster::TellClients& told);
  void OnRename(const std::string& name);
  void UpdateFacts();
  void ReloadCluster(const Reloader::Next& next);
  void OnFactsTaken();
  void PublishState() const;
  void CloseSurplus(int64_t connections_max);
  void OnWatchdog();
  const Options& options() const { return facts_->options; }
  void BeginLameDuck();
  void OnGraceOver();
  void OnNextClose();
  void BeginStop();
  void OnClientsGone();

  shard::Shared& shared_;
  const Reloader reloader_;
  const ops::Notifier notifier_;
  const std::function<void(const std::string&)> move_ports_file_;
  const ops::PublishedState published_;
  session::ShardOutbox outbox_;
  base::RunningTime running_;
  base::TimerWheel timers_;
  base::Random random_;
  base::UniqueFd signal_fd_;
  Embedder* embedder_ = nullptr;
  ops::PidFile pid_file_;
  Sockets sockets_;
  std::unique_ptr<io::Loop> loop_;
  std::unique_ptr<PasswordChecker> passwords_;
  std::unique_ptr<LayerTasks> layer_tasks_;
  std::unique_ptr<Inquiries> inquiries_;
  std::unique_ptr<SystemDesk> system_desk_;
  std::unique_ptr<Stapler> stapler_;
  std::unique_ptr<MonitorPort> monitor_;  // null: no monitoring port
  ClusterStart cluster_start_;            // its socket until the port takes it
  std::unique_ptr<ClusterPort> cluster_;  // null: the server is in no cluster
  std::string cluster_name_;
  const bool awaits_mesh_;
  // The addresses of all servers, as announced to clients, own ones first, and whether the
  // announcement is complete.
  std::vector<std::string> client_urls_;
  std::vector<std::string> websocket_urls_;  // the same for WebSocket clients
  bool client_urls_new_ = false;
  bool facts_stale_ = false;  // the name or the addresses in the facts are outdated
  io::Operation signals_ = io::Operation::Bind<&ControlShard::OnSignals>(this);

  // The present facts of the shards, and older ones that some shards may still use. The facts with
  // which the server started belong to the caller.
  const session::ServerSettings* facts_;
  std::unique_ptr<const session::ServerSettings> owned_facts_;
  std::unique_ptr<const session::ServerSettings> old_facts_;
  unsigned facts_missing_ = 0;               // answers of shards
  std::optional<Reloader::Next> reloading_;  // until all shards have the new facts
  bool reload_again_ = false;

  bool clients_let_in_ = false;
  bool failed_ = false;  // to listen for clients
  base::Timer mesh_timer_ = base::Timer::Bind<&ControlShard::OnMeshTimer>(this);

  uint64_t watchdog_ms_ = 0;
  unsigned pulses_missing_ = 0;
  base::Timer watchdog_timer_ = base::Timer::Bind<&ControlShard::OnWatchdog>(this);

  bool lame_duck_ = false;
  bool stopping_ = false;
  unsigned listeners_closed_ = 0;
  unsigned shards_without_clients_ = 0;
  unsigned shards_stopped_ = 0;

  std::vector<int64_t> to_close_;  // by shard: clients that lame duck mode must still close
  int64_t close_batch_ = 1;
  uint64_t close_pause_ms_ = 0;
  base::Timer lame_duck_timer_ = base::Timer::Bind<&ControlShard::OnGraceOver>(this);
  base::Timer close_timer_ = base::Timer::Bind<&ControlShard::OnNextClose>(this);
};

}  // namespace martlet::control
