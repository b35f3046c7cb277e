// Keeps strangers out of a route or gateway port that has no login.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "base/log.h"
#include "base/timer_wheel.h"
#include "base/unique_fd.h"
#include "cluster/port_gate.h"
#include "config/server_ports.h"
#include "control/peer/connector.h"
#include "io/loop.h"

namespace martlet::control {

/// Holds a new connection until its cluster::PortGate has decided. Nothing is read from it or sent
/// to it before, so a stranger gets no INFO, and its bytes reach no parser.
///
/// Ownership:  owns the connections that wait; borrows the control shard's loop, timers and log.
/// Thread:     the control shard's. Names are looked up on threads of its own, so that strangers do
///             not delay this server's dials.
/// Lifetime:   after Stop() until closed().
class Doorman {
 public:
  struct Handlers {
    std::function<cluster::Guests()> guests;
    std::function<void(base::UniqueFd fd)> admit;
    /// After Review(). `why` is for the peer.
    std::function<void(const std::string& address, const std::string& why)> expel;
  };

  Doorman(config::ServerPort port, bool is_guarded, io::Loop& loop, base::TimerWheel& timers,
          base::Log& log, Handlers handlers);

  void Receive(base::UniqueFd fd);
  /// Judges addresses that have connections. It includes OnChange().
  void Review(const std::vector<std::string>& addresses);
  /// `guests` may have another answer now.
  void OnChange();
  void SetGuarded(bool is_guarded);
  /// Closes the connections that wait.
  void Stop();
  bool closed() const { return resolver_ == nullptr || resolver_->closed(); }

 private:
  void Decide();
  void Perform(const cluster::PortGate::Verdict& verdict);
  void LookUp(cluster::Resolve question);

  const config::ServerPort port_;
  bool is_guarded_;
  io::Loop& loop_;
  base::TimerWheel& timers_;
  base::Log& log_;
  const Handlers handlers_;
  cluster::PortGate gate_;
  bool knows_guests_ = false;
  bool stopped_ = false;
  std::map<cluster::PortGate::Ticket, base::UniqueFd> waiting_;
  cluster::PortGate::Ticket last_ticket_ = 0;
  std::unique_ptr<Connector> resolver_;  // from the first look-up on
  base::Timer timer_ = base::Timer::Bind<&Doorman::Decide>(this);
};

}  // namespace martlet::control
