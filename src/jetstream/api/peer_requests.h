// The requests that change which servers have a stream. They run on the meta leader.
#pragma once

#include "jetstream/api/api.h"
#include "jetstream/replication/meta_state.h"

namespace martlet::jetstream {

class Cluster;

/// Makes the peers that a stream has had before a move its peers again.
ApiError CancelMove(Cluster& cluster, const StreamKey& key);

}  // namespace martlet::jetstream
