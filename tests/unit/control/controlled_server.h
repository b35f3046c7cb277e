// A server with its control shard, on a kernel of the test's.
#pragma once

#include <csignal>
#include <memory>
#include <string>
#include <string_view>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>

#include <gtest/gtest.h>

#include "control/control_shard.h"
#include "fake_environment.h"
#include "fake_server.h"

namespace martlet::control {

/// Signals come when the test says so, and the configuration is what it writes.
class ControlledServer : public shard::FakeServer {
 public:
  explicit ControlledServer(unsigned count, const Options& options = {},
                            const ServiceManager& manager = {})
      : FakeServer(count, options) {
    int ends[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, ends), 0);
    signals_.Reset(ends[0]);
    base::UniqueFd monitor_listener;
    if (options.http_port != 0) monitor_listener = io::FakeKernel::Listen();
    monitor_fd = monitor_listener.get();
    ClusterStart cluster;
    if (options.cluster.port != 0) {
      cluster = {.fd = io::FakeKernel::Listen(), .port = 6222, .name = "C", .dynamic = false};
      cluster_fd = cluster.fd.get();
    }
    Sockets sockets;
    sockets.listeners[session::ListenerId::kClients].fd = std::move(listener);
    sockets.monitor = std::move(monitor_listener);
    ops::Invocation invocation;
    invocation.config_file = "main.conf";
    control_ = std::make_unique<ControlShard>(
        shared, Reloader(invocation, "nats-server", "", environment_), base::UniqueFd(ends[1]),
        ops::PidFile(), std::move(sockets), std::move(cluster), manager, [](const std::string&) {});
    control = kernel.Start([this](std::unique_ptr<io::Loop> loop) {
      control_->Open(std::move(loop));
      served = control_->Run();
      control_.reset();
    });
    kernel.Settle();
  }
  ~ControlledServer() {
    if (!ended()) Signal(SIGINT);
    kernel.Advance(20'000);
    EXPECT_TRUE(ended());
  }

  /// One that the kernel has for the server; it is looked at in the next turn.
  void Signal(int number) {
    signalfd_siginfo info = {};
    info.ssi_signo = static_cast<uint32_t>(number);
    EXPECT_EQ(::write(signals_.get(), &info, sizeof info), ssize_t{sizeof info});
  }
  /// The configuration file from now on; what a test's server needs stands in front.
  void Configure(std::string_view text) {
    environment_.files["main.conf"] = "log_file: \"" + log_file() + "\"\n" + std::string(text);
  }
  /// All threads.
  bool ended() const { return kernel.HasEnded(control); }

  unsigned control = 0;  // its thread
  int monitor_fd = -1;   // its listening sockets; -1: there is none
  int cluster_fd = -1;
  bool served = false;  // what it returned

 private:
  config::FakeEnvironment environment_;
  base::UniqueFd signals_;
  std::unique_ptr<ControlShard> control_;
};

}  // namespace martlet::control
