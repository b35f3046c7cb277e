// Known servers without a connection, for log lines.
#pragma once

#include <map>
#include <string>

#include "cluster/mesh_core.h"
#include "handover/fields.h"
#include "proto/route_info.h"

namespace martlet::cluster {

/// If several servers share an address, as with published container ports, the address that other
/// servers see may not lead to the intended server. The log reports that once for each address.
///
/// Bound:      256 servers. If gossip announces more that cannot be reached, the log omits them.
class MissingPeers {
 public:
  explicit MissingPeers(MeshCore& core) : core_(core) {}

  void Add(const proto::RouteInfo& info);
  void Remove(const std::string& server_id) { missing_.erase(server_id); }
  void Clear() { missing_.clear(); }
  bool IsAnnouncedAt(const std::string& server_id, const base::Url& url) const;
  /// Logs that the address of server `sought` led to the server named `leads_to`. Returns false if
  /// nothing was logged: it was before, the server is not known here, or that is its successor.
  bool TellMisled(const std::string& sought, const std::string& leads_to);
  /// Gossip has announced a server at the address of a configured route. That route is dialled
  /// anyway, but may have led to another server.
  void CheckRouteTo(const proto::RouteInfo& info);
  /// " (no connection to s3 at 10.0.0.3:6222)", or empty if all known servers are connected.
  std::string Description() const;

  struct Missing {
    std::string name;
    std::string address;
    std::string leads_to;  // another server, as the log has reported; empty: it has not
  };
  const std::map<std::string, Missing>& all() const { return missing_; }

  void Export(handover::Writer& out) const;
  void Import(handover::Reader& in);

 private:
  MeshCore& core_;
  std::map<std::string, Missing> missing_;  // by server id
};

}  // namespace martlet::cluster
