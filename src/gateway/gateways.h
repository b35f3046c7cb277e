// Decides which other clusters this server knows, and which links it has to them.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster/port_gate.h"
#include "gateway/actions.h"
#include "handover/fields.h"

namespace martlet::gateway {

/// Another cluster, for the monitor. A value.
struct RemoteView {
  std::string name;
  bool is_configured = false;
  std::vector<std::string> urls;  // host:port, the configured ones first
  LinkId outbound = 0;            // 0: none is registered
  std::vector<LinkId> inbound;    // registered
  uint64_t down_ms = 0;           // without an outbound link
  std::string error;              // the last one meanwhile; empty: none
};

/// The gateway logic of one server: handshakes, gossip, attempts to connect, and what of JetStream
/// crosses. It receives events and returns actions, without a socket, a clock or a thread. The same
/// events with the same times and seed always give the same actions.
///
/// Thread:     one, the control shard's.
/// Time:       milliseconds of a monotonic clock, an argument of each call; it never decreases.
/// Errors:     none. A mistake of a peer ends its link.
/// Bound:      kRemotesMax clusters with kUrlsMax addresses each, and an entry for each link.
/// Source:     docs/internals/spec/leafnodes.md section 6; reference gateway.go.
class Gateways {
 public:
  /// Where an attempt to connect leads.
  struct Destination {
    std::string cluster;
    std::vector<std::string> tls_hosts;  // the certificate must be valid for one of them
  };

  Gateways(Settings settings, uint64_t seed);
  ~Gateways();
  Gateways(const Gateways&) = delete;
  Gateways& operator=(const Gateways&) = delete;

  /// Starts to dial, or continues after Import(). Before it, the only event is a Neighbourhood.
  /// Like all functions below, it appends its actions in the order in which they must be performed.
  void Start(uint64_t now_ms, Actions& out);
  void OnEvent(const Event& event, uint64_t now_ms, Actions& out);
  void OnTimer(uint64_t now_ms, Actions& out);
  /// The time for the next OnTimer(), or UINT64_MAX if none is needed before the next event.
  uint64_t NextTimer() const;
  /// Before its Dialed. Nothing: the attempt was abandoned.
  std::optional<Destination> DestinationOf(cluster::DialId dial) const;

  /// REQUIRES: the name of this cluster stays.
  void Reload(Settings settings, uint64_t now_ms, Actions& out);
  /// Closes all links, and forgets all that other servers have told. For a port that was open to
  /// anybody until now: the listed clusters then announce their members and the others again.
  void StartOver(uint64_t now_ms, Actions& out);
  /// Stops dialling, and closes all links with kServerShutdown.
  void Stop(Actions& out);

  /// For an upgrade. From now on it handles events, but dials nobody, has no timers, and announces
  /// no changes of this cluster.
  void Suspend(Actions& out);
  /// Only registered links are exported. The caller closes the others.
  void Export(uint64_t now_ms, handover::Writer& out) const;
  /// Before Start(), with the settings of the exported one. After a failure it can only be
  /// destroyed.
  void Import(uint64_t now_ms, handover::Reader& in);

  const Settings& settings() const;
  /// This server's address for other clusters, as host:port.
  std::string url() const;
  /// The members of all known clusters, for the gate of a guarded port.
  cluster::Guests guests() const;
  /// By name.
  std::vector<RemoteView> Remotes(uint64_t now_ms) const;
  std::vector<LinkId> Registered() const;

 private:
  class State;
  std::unique_ptr<State> state_;
};

}  // namespace martlet::gateway
