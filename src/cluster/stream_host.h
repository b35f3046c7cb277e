// Which server of the cluster has the streams.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "cluster/link.h"
#include "cluster/link_closer.h"
#include "cluster/mesh_core.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// Without replication JetStream can only run on one server of a cluster; clients of the others
/// reach it through the routes. Two of them would both answer each request, and a stream could
/// exist twice.
///
/// - A server that has streams serves them from the start. Any other waits briefly, and stands
///   aside if another server in the cluster serves JetStream.
/// - A server that stands aside for one with streams records that on its disk. If it is started
///   alone, it still waits for that server, so that no client creates a stream a second time.
/// - If two servers have streams, neither gives way: there is no route between them. Several
///   nats-servers count as one, because they replicate.
///
/// Source: docs/internals/spec/jetstream-cluster-and-store.md section 8.
class StreamHost {
 public:
  StreamHost(MeshCore& core, LinkCloser& closer) : core_(core), closer_(closer) {}

  void Start();
  /// This server has its first stream, or has deleted its last.
  void OnOwnStreams(bool any);
  /// The first connection to a server is up.
  void OnUp(Link& link);
  /// A Martlet says what it has.
  void OnInfo(Link& link, const proto::RouteInfo& info);
  /// Ends each call of the mesh: servers may have gone.
  void Check();
  void OnTimer() { Check(); }
  uint64_t NextTimer() const { return role_ == Role::kUndecided ? decides_at_ms_ : UINT64_MAX; }

  StreamHostView view() const;

 private:
  enum class Role : uint8_t { kOff, kUndecided, kHere, kElsewhere };
  /// Another server's description of itself.
  struct Claim {
    std::string name;
    bool some = false;  // it has streams
    bool martlet = false;
  };
  using Claims = std::map<std::string, Claim>;  // by server id

  void Take(Link& link, const Claim& claim);
  bool RefuseSecond(const std::string& id, const Claim& claim);
  void Refuse(const std::string& id, const Claim& claim, const std::string& with);
  void Judge();
  Claims::const_iterator First() const;
  void BeHere();
  void StandAside(const Claim& other);
  void TellAll();
  std::string OwnNotice() const;

  MeshCore& core_;
  LinkCloser& closer_;
  Role role_ = Role::kOff;
  bool some_ = false;  // of this server's streams
  uint64_t decides_at_ms_ = 0;
  Claim elsewhere_;  // the server for which this one stands aside
  Claims claims_;
  bool relays_ = false;  // requests to nats-servers
  std::string refused_;  // the last server that was; and when
  uint64_t refused_ms_ = 0;
};

}  // namespace martlet::cluster
