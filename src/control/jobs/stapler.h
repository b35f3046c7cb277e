// Keeps the signed answers about the server's certificates fresh.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/timer_wheel.h"
#include "control/jobs/worker.h"
#include "io/loop.h"
#include "session/server_settings.h"
#include "transport/stapling.h"

namespace martlet::control {

/// Queries the responders again, on its own thread, halfway through the validity period of their
/// answers.
///
/// Ownership:  borrows the control shard's loop, timers and log.
/// Thread:     the control shard's.
/// Lifetime:   after Close() until closed().
/// Source:     docs/internals/spec/tls-and-websocket.md section 1.8; reference OCSPMonitor.run.
class Stapler {
 public:
  /// `stop` is called when a certificate is revoked and the server must not run with it.
  Stapler(io::Loop& loop, base::TimerWheel& timers, base::Log& log, std::function<void()> stop);

  /// The certificates that are in use now.
  /// Unless they `have_staples`, it asks for those at once.
  void Watch(const session::ServerSettings& settings, bool have_staples = true);
  void Close();
  bool closed() const { return closing_ && !ready_.in_flight(); }

 private:
  struct Certificate {
    session::TlsPointer context;
    StaplingOptions options;
    const std::string& file() const { return context->options().certificates.front().cert_file; }
  };
  struct Result {
    Certificate certificate;
    transport::Stapling::Answer answer;
  };

  static Result Fetch(const Certificate& certificate);
  void AskAgain();
  void OnReady(const io::Completion& done);
  void OnResult(const Result& result);
  void ArmFor(int64_t next_update);

  io::Loop& loop_;
  base::TimerWheel& timers_;
  base::Log& log_;
  const std::function<void()> stop_;
  Worker<Certificate, Result> worker_;
  std::vector<Certificate> certificates_;
  bool closing_ = false;
  io::Operation ready_ = io::Operation::Bind<&Stapler::OnReady>(this);
  base::Timer timer_ = base::Timer::Bind<&Stapler::AskAgain>(this);
};

}  // namespace martlet::control
