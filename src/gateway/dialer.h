// Attempts to get an outbound link to each other cluster.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "base/random.h"
#include "cluster/alarms.h"
#include "gateway/core.h"

namespace martlet::gateway {

/// A round tries the addresses of a cluster in random order, until a link lasts. A cluster has one
/// attempt or one outbound link at a time, so there is never a second link.
///
/// Source:     reference solicitGateway.
class Dialer {
 public:
  Dialer(Core& core, uint64_t seed) : core_(core), random_(seed) {}

  /// Begins a round after `delay_ms` at the latest, unless there is an attempt or a link.
  void Plan(Remote& remote, uint64_t delay_ms);
  /// There is a sign that the cluster is alive.
  void Wake(Remote& remote);
  /// Ends its attempt and erases it. REQUIRES: none of its links is up.
  void Forget(Remote& remote);
  /// Abandons the present round, and begins another.
  void Restart(Remote& remote);

  void OnResolved(const cluster::Resolved& event);
  void OnDialFailed(const cluster::DialFailed& event);
  /// Null: the attempt was abandoned.
  const Remote* OfDial(cluster::DialId dial) const;
  Remote* OnDialed(const cluster::Dialed& event);
  void OnClosed(const Link& link);
  void OnTimer();
  uint64_t NextTimer() const { return rounds_.next(); }

  /// Abandons all attempts and begins no more.
  void Stop();

 private:
  Remote* EndAttempt(cluster::DialId dial);
  void BeginRound(Remote& remote);
  void TryNext(Remote& remote);
  void ConnectTo(Remote& remote, cluster::Endpoint to);
  void EndRound(Remote& remote);
  uint64_t DelayMs(const Remote& remote) const;
  void Report(const Remote& remote, base::LogLevel level, std::string text);

  Core& core_;
  base::Random random_;
  cluster::Alarms<std::string> rounds_;
  std::map<cluster::DialId, std::string> dials_;
  cluster::DialId last_dial_ = 0;
  bool stopped_ = false;
};

}  // namespace martlet::gateway
