// What the other servers say about their JetStream, and what they are told.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cluster/census.h"
#include "cluster/link.h"
#include "cluster/mesh_core.h"
#include "cluster/store_record.h"
#include "cluster/store_witness.h"
#include "handover/fields.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// Keeps the last word of each connected server, and repeats this server's when the connection that
/// carried it is gone.
class StreamNeighbours {
 public:
  /// As a single holder. A nats-server with JetStream has what its cluster has.
  enum class Claim : uint8_t { kNone, kReady, kSome };

  struct Other {
    std::string name;
    Neighbour::Kind kind = Neighbour::Kind::kPlain;
    bool martlet = false;
    /// The version of a Martlet that is too old. It is told nothing, and is no fellow member.
    std::optional<std::string> too_old = {};
    Claim claim = Claim::kNone;
    std::optional<StoreNotice> notice = {};
    std::optional<StoreNotice> reminder = {};  // see Neighbour
    // What it has been told, and on which link.
    LinkId told_on = 0;
    Claim told_claim = Claim::kNone;
    uint64_t told_sequence = 0;

    uint64_t cluster() const { return notice ? notice->cluster : 0; }
    Lineage lineage() const { return notice ? notice->copies.lineage : 0; }
  };
  using Others = std::map<std::string, Other>;  // by server id

  explicit StreamNeighbours(MeshCore& core) : core_(core) {}

  /// A dialled link has learnt who is there.
  void OnReached(const Link& link);
  /// An INFO with a claim or a notice.
  void OnInfo(const Link& link, const proto::RouteInfo& info);
  /// Follows the peers of the mesh.
  void Update();
  void Tell(Claim claim, const StoreNotice& notice);
  /// Keeps messages for JetStream from the servers that have another one.
  void Withhold(bool in_conflict, const StoreRecord& own);

  const Others& all() const { return others_; }
  /// Valid until the next change.
  std::vector<Neighbour> ForFounding() const;
  std::vector<ListedRoute> ListedRoutes() const;
  /// The connection for frames to each other member of that cluster that the witness admits.
  std::vector<MemberRoute> MemberRoutes(const StoreRecord& own, const StoreWitness& witness) const;
  /// All connections to them.
  std::vector<LinkId> MemberLinks(const StoreRecord& own) const;

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  Other& Add(const Peer& peer);
  std::string DestinationOf(const base::Url& url) const;

  MeshCore& core_;
  Others others_;
  bool withholds_ = false;
  std::map<std::string, std::string> reached_;  // server ids by configured address
};

}  // namespace martlet::cluster
