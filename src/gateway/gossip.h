// Learns of other clusters, and tells of them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "gateway/core.h"
#include "gateway/dialer.h"

namespace martlet::gateway {

/// Source:     docs/internals/spec/leafnodes.md section 6; reference processImplicitGateway.
class Gossip {
 public:
  enum class From : uint8_t { kGateway, kRoute };

  Gossip(Core& core, Dialer& dialer) : core_(core), dialer_(dialer) {}

  void OnNews(const std::string& name, const std::vector<std::string>& urls, From from);
  /// Adds addresses to a cluster, which may be new, and has it dialled. Null: it is not wanted, or
  /// there is no room.
  Remote* Learn(const std::string& name, const std::vector<std::string>& urls);
  /// The cluster's own list, which replaces what was heard.
  void Replace(Remote& remote, const std::vector<std::string>& urls);

  /// An inbound link is about to be registered: tells it of all other clusters.
  void TellNewcomer(const Link& link);
  /// There is an outbound link to the cluster: tells the routes.
  void Announce(Remote& remote);
  /// Tells the routes that are not in `before` of all clusters to which there is a link.
  void TellNewRoutes(const cluster::Neighbourhood& before);

 private:
  void Discover(Remote& remote, const std::vector<std::string>& urls);
  bool MakeRoom();
  std::string Line(const std::string& name, std::vector<std::string> urls, From on) const;

  Core& core_;
  Dialer& dialer_;
  bool has_warned_ = false;  // that there is no room
};

}  // namespace martlet::gateway
