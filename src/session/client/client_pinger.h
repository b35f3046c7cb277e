// The server's PINGs to a client or on a link.
#pragma once

#include <cstdint>

#include "base/timer_wheel.h"
#include "session/heartbeat.h"

namespace martlet::session {

class ClientSession;

/// Pings a silent client, measures its round trip, and closes it when it no longer answers.
///
/// Ownership: a member of the session.
/// Thread:    its shard's.
/// Source:    docs/internals/spec/client-protocol.md section 8; reference processPingTimer.
class ClientPinger {
 public:
  explicit ClientPinger(ClientSession& client) : client_(client) {}

  /// For a new client: the first PING is due after the full interval.
  void Start();
  /// After a CONNECT: the next PING is due early, to measure the round trip.
  void StartEarly();
  /// Sends no PING until it is started again.
  void Stop() { timer_.Disarm(); }

  /// Takes the time since the session began as the first round trip.
  void OnFirstConnect();
  void OnPong(uint64_t now_ns) { heartbeat_.OnPong(now_ns); }
  /// Sends a PING that only measures, unless the last one is recent or unanswered.
  void Probe();

  /// 0: not known.
  uint64_t round_trip_ns() const { return heartbeat_.round_trip_ns(); }

 private:
  friend class ClientHandover;

  uint64_t interval_ms() const;
  void SendPing();
  void OnTimer();

  ClientSession& client_;
  Heartbeat heartbeat_;
  base::Timer timer_ = base::Timer::Bind<&ClientPinger::OnTimer>(this);
};

}  // namespace martlet::session
