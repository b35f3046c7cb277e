// The monitoring port: HTTP connections.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "control/monitoring/inquiries.h"
#include "control/monitoring/monitor_connection.h"
#include "io/loop.h"
#include "shard/client/acceptor.h"

namespace martlet::control {

/// Accepts connections, and has their questions answered.
///
/// Ownership:  owns the listening socket and the connections; borrows the rest.
/// Thread:     the control shard's.
/// Lifetime:   after Close() until closed().
/// Bound:      kConnectionsMax connections: a new one replaces the one that has been idle longest,
///             else the slowest reader of an answer. It gets a 503 if all wait for the shards.
class MonitorPort {
 public:
  static constexpr size_t kConnectionsMax = 64;

  MonitorPort(Inquiries& inquiries, base::Log& log, io::Loop& loop, base::TimerWheel& timers,
              base::UniqueFd listen_fd);

  void Open();
  /// Accepts no more until the next Open(). Connections wait in the socket's backlog.
  void Suspend() { acceptor_.Stop(); }
  /// Whether it has no request, and no new connection that is about to bring one.
  bool is_idle() const;
  int listen_fd() const { return listen_fd_.get(); }
  /// Closes all connections and the listener.
  void Close();
  bool closed() const { return closing_ && !acceptor_.active() && connections_.empty(); }
  /// Frees closed connections. Call it at the end of a turn.
  void Reap();

  // For connections.
  io::Loop& loop() { return loop_; }
  base::TimerWheel& timers() { return timers_; }
  Inquiries& inquiries() { return inquiries_; }
  void LogTlsError(int fd, std::string text) const;
  void ReapLater(MonitorConnection& connection) { gone_.push_back(&connection); }

 private:
  static constexpr uint64_t kFirstPauseMs = 5;

  void LogAcceptError(int error, uint64_t pause_ms) const;
  void Admit(base::UniqueFd fd);
  bool MakeRoom();

  Inquiries& inquiries_;
  base::Log& log_;
  io::Loop& loop_;
  base::TimerWheel& timers_;
  base::UniqueFd listen_fd_;
  bool closing_ = false;

  std::vector<std::unique_ptr<MonitorConnection>> connections_;
  std::vector<MonitorConnection*> gone_;

  shard::Acceptor acceptor_;
};

}  // namespace martlet::control
