// Decides what of JetStream crosses each link.
#pragma once

#include <string>
#include <vector>

#include "gateway/core.h"
#include "proto/route_info.h"

namespace martlet::gateway {

/// For the INFO: `{hash of the name}:{members}` of up to 64 other clusters that have had JetStream.
/// Peers get it before their login, so it has no names.
std::vector<std::string> ClustersWithStreams(const Core& core);

/// Subjects without a domain must reach one JetStream at most. A cluster with Martlet's keeps them
/// to itself. One without any sends them to a Martlet cluster only if it knows no other JetStream.
/// Clusters with the scope `supercluster` count as one, and the first that is up and has a leader
/// takes its requests.
///
/// A member without a store that starts while the others are down cannot know of theirs, so other
/// clusters remind it. They forget a JetStream when as many members are together without one.
class StreamSharing {
 public:
  explicit StreamSharing(Core& core) : core_(core) {}

  /// REQUIRES: the link has its remote.
  StreamTerms TermsOf(const Link& link) const { return TermsOf(link, Survey()); }
  void OnInfo(Link& link, Remote& remote, const proto::RouteInfo& info);
  /// A cluster that denies its JetStream is believed once the configuration lists fewer of its
  /// URLs.
  void OnReload(const GatewayOptions& before);
  void OnNeighbours();
  /// Tells the links and the first shard of changes.
  void Update();

 private:
  struct Known {
    bool own = false;
    bool may_own = false;              // on members that are away
    int others = 0;                    // all nats-servers share one
    bool relays = false;               // those can be reached over a gateway
    const Remote* entrance = nullptr;  // of the clusters that share their streams
  };

  Known Survey() const;
  StreamTerms TermsOf(const Link& link, const Known& known) const;

  Core& core_;
  bool relays_ = false;  // as the first shard was told; a new binary begins without
};

}  // namespace martlet::gateway
