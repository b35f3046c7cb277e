// Builds a whole server from options, and runs it.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include <absl/status/statusor.h>

#include <martlet/options.h>

#include "auth/nkey.h"
#include "base/log.h"
#include "base/unique_fd.h"
#include "config/system_environment.h"
#include "control/control_shard.h"
#include "proto/server_info.h"
#include "server/bind.h"
#include "server/startup.h"
#include "server/successor.h"
#include "shard/shard.h"
#include "store/file_disk.h"
#include "tuning/tuner.h"

namespace martlet::server {

/// One server in this process. Owns all threads and the data that they share.
///
/// Thread:     the one that calls Run() becomes the control shard.
class Server {
 public:
  /// `argv0` determines the name of the ports file. With an `embedder`, the server leaves signals,
  /// limits, standard error and the service manager to the program around it.
  Server(Start start, std::string argv0, control::Embedder* embedder = nullptr);
  /// Goes on where the previous binary has stopped. `successor` is borrowed.
  Server(Start start, std::string argv0, Successor& successor);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  /// Runs until a signal or the embedder ends the server, and returns the exit code of the process.
  /// If the server cannot start, the reason is on standard error or in the log, as in the
  /// reference.
  int Run();

 private:
  struct Running;

  /// What a server has for itself alone on its host.
  struct Resources {
    std::unique_ptr<store::FileDisk> disk;  // null without JetStream
    ops::PidFile pid_file;
    control::Sockets sockets;
    control::ClusterStart cluster;
  };

  Server(Start start, std::string argv0, control::Embedder* embedder, Successor* successor);

  // resources.cpp. Those that return a text return why they failed, or an empty one.
  std::string Acquire(Resources& resources);
  std::string Inherit(Resources& resources);
  std::string BindListeners(control::Sockets& sockets);
  /// Binds an address, and logs `line` followed by the address.
  absl::StatusOr<Bound> Listen(const std::string& host, int port, std::string_view line);
  void LogJetStream(const JetStreamOptions& options) const;

  absl::Status OpenLog();
  absl::Status ReadCertificates(session::Listeners& listeners);
  void SetIdentity(control::ClusterStart& cluster);
  absl::Status MakeControl(Running& running, Resources& resources, base::UniqueFd signals);
  void TakeOver(Running& running);
  absl::Status OpenLoops(Running& running);
  absl::Status StartShards(Running& running);
  void LogBanner() const;
  void LogShards(const Running& running) const;
  void RunShard(Running& running, unsigned id);
  const std::string& monitor_host() const;
  bool WritePortsFile(const std::string& directory);
  void MovePortsFile(const std::string& directory);
  int Fail(std::string_view text);

  control::Preload preload_;  // until the accounts are loaded
  Start start_;
  const Options& options_;
  tuning::Tuner tuner_;
  // For reloads, which must not delay the control shard.
  config::SystemEnvironment environment_{std::chrono::milliseconds(100)};
  const std::string argv0_;
  control::Embedder* const embedder_;
  Successor* const successor_;  // null: this is the first binary of the process
  std::string ports_file_;
  auth::ServerIdentity identity_ = {};
  proto::ServerInfo info_;
  session::PerListener<int> ports_;  // bound; 0: none
  int monitor_port_ = 0;             // the same
  int cluster_port_ = 0;             // the same
  int gateway_port_ = 0;             // the same
  std::unique_ptr<base::Log> log_;
};

}  // namespace martlet::server
