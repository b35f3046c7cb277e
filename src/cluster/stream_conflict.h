// Disagreements about who runs JetStream.
#pragma once

#include <string>

#include "cluster/store_record.h"
#include "cluster/stream_neighbours.h"

namespace martlet::cluster {

/// Says what is wrong and how to get out of it, or nothing if the servers agree or are about to.
/// `name` and `own` are this server's.
std::string StreamConflict(const std::string& name, const StoreNotice& own,
                           const StreamNeighbours::Others& others);

}  // namespace martlet::cluster
