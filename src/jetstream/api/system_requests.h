// Requests of the system account about the servers of a cluster.
#pragma once

#include <memory>
#include <vector>

#include "jetstream/context.h"

namespace martlet::jetstream {

class Cluster;

/// They run in the turn of the meta strand. There are none without a system account.
/// Source: docs/internals/spec/jetstream-cluster-and-store.md section 7.4.
std::vector<std::unique_ptr<Inlet>> SubscribeSystemRequests(Cluster& cluster);

}  // namespace martlet::jetstream
