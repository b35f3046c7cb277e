// What the mesh knows that matters to gateways. Plain data.
#pragma once

#include <string>
#include <vector>

#include "cluster/events.h"

namespace martlet::cluster {

/// The other servers of this cluster that are connected.
struct Neighbourhood {
  struct Member {
    LinkId route = 0;  // on which it takes gossip
    std::string name;
    std::string gateway_url;      // as it was announced; empty: none
    bool has_store = false;       // a Martlet with JetStream
    bool shares_streams = false;  // see Settings
    friend bool operator==(const Member&, const Member&) = default;
  };
  std::vector<Member> members;
  bool relays_streams = false;  // to nats-servers: see RelayStreamRequests
  friend bool operator==(const Neighbourhood&, const Neighbourhood&) = default;
};

/// A member has told of another cluster.
struct GatewayNews {
  std::string cluster;
  std::vector<std::string> urls;
};

}  // namespace martlet::cluster
