// Decides which servers belong to the cluster, and which connections exist.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "cluster/events.h"
#include "cluster/neighbourhood.h"
#include "cluster/port_gate.h"
#include "handover/fields.h"
#include "proto/member_view.h"

namespace martlet::cluster {

using proto::MemberView;

/// A registered link, for the monitor. Its views are valid until the next event of the mesh.
struct LinkView {
  LinkId link = 0;
  std::string_view peer_id;
  std::string_view peer_name;
  bool solicited = false;             // this server connected
  bool configured = false;            // by a URL in the configuration
  std::string_view account;           // for a dedicated link
  std::string_view compression;       // of this server's writer: "off", "s2_fast", "not supported"
  const proto::SubjectLists& import;  // of the peer
  const proto::SubjectLists& exports;
};

/// The cluster logic of one server: explicit and implicit routes, pools and dedicated routes,
/// names, duplicates, gossip, and announcements to clients. It receives events and returns actions,
/// without a socket, a clock or a thread. The same events with the same times and seed always give
/// the same actions.
///
/// Thread:     one, the control shard's.
/// Time:       milliseconds of a monotonic clock, an argument of each call; it never decreases.
/// Errors:     none. A mistake of a peer ends its link, with the reference's words.
/// Source:     docs/internals/spec/cluster-behaviour.md, docs/internals/spec/route-protocol.md;
/// reference route.go.
class Mesh {
 public:
  using Actions = std::vector<Action>;

  /// `seed` determines random delays and the choice among addresses.
  Mesh(Settings settings, uint64_t seed);
  ~Mesh();
  Mesh(const Mesh&) = delete;
  Mesh& operator=(const Mesh&) = delete;

  /// Starts to connect to the configured routes. Like all functions below, it appends its actions
  /// in the order in which the caller must perform them.
  void Start(uint64_t now_ms, Actions& out);
  void OnEvent(const Event& event, uint64_t now_ms, Actions& out);
  /// Handles everything that is due. NextTimer() says when to call it.
  void OnTimer(uint64_t now_ms, Actions& out);
  /// The time for the next OnTimer(), or UINT64_MAX if none is needed before the next event.
  uint64_t NextTimer() const;

  /// Applies the differences of new settings (docs/internals/spec/cluster-behaviour.md section 11).
  void Reload(Settings settings, uint64_t now_ms, Actions& out);
  /// Announces to the peers that this server will shut down.
  void EnterLameDuck(Actions& out);
  /// Stops connecting, and closes all links with kServerShutdown.
  void Stop(Actions& out);

  /// For an upgrade. From now on it handles events, but it dials nobody, has no timers, and tells
  /// neither clients nor JetStream of changes. A link that ends with kServerShutdown counts as one
  /// that could not be handed over.
  void Suspend(uint64_t now_ms, Actions& out);
  /// Only registered links are exported. The caller closes the others; those that this server has
  /// dialled are dialled again. REQUIRES: Suspend().
  void Export(uint64_t now_ms, handover::Writer& out) const;
  /// For a new mesh, whose settings come from the configuration of the exported one and from the
  /// store as it is now. After a failure the mesh can only be destroyed.
  void Import(uint64_t now_ms, handover::Reader& in);
  /// Instead of Start(), after Import(). It repeats what the mesh has told clients and JetStream,
  /// but no action of a link.
  void Resume(uint64_t now_ms, Actions& out);

  // For the gate of a guarded port. Each call above can change the first two.
  Guests guests() const;
  /// Removes the addresses whose links the gate must judge again, and returns them.
  std::vector<std::string> TakeDoubtful();
  /// Closes the links of such an address, and sends them `why`.
  void Expel(const std::string& address, const std::string& why, uint64_t now_ms, Actions& out);

  // For gateways. Each call above can change both.
  Neighbourhood neighbourhood() const;
  /// Removes the gossip about other clusters and returns it.
  std::vector<GatewayNews> TakeGatewayNews();

  // For the monitor and log lines.
  const std::string& cluster_name() const;
  size_t links() const;    // registered
  size_t remotes() const;  // servers
  /// How often a peer, a Martlet, was found to know other servers.
  uint64_t member_differences() const;
  StreamHostView stream_host() const;
  /// Returns the links sorted by server, with pools in the order of their slots. Dedicated links
  /// are last.
  std::vector<LinkView> Registered() const;
  /// The servers that are connected or should be, without this one.
  std::vector<MemberView> Members(uint64_t now_ms) const;
  /// Whether a configured route is known to lead to this server.
  bool IsOwnRoute(const base::Url& route) const;

 private:
  class State;
  friend class MeshSurgery;  // for the simulation: disables features that the reference lacks
  std::unique_ptr<State> state_;
};

}  // namespace martlet::cluster
