// What a server without JetStream remembers of the single holder.
#pragma once

#include "cluster/incarnation.h"
#include "cluster/stream_neighbours.h"

namespace martlet::cluster {

/// Whether that server runs on the store of `holder`, or under its name.
bool IsHolder(const KnownHolder& holder, const StreamNeighbours::Other& other);

/// The holder to remember from now on: the one that has streams, else `known`, unless that is back
/// without them. In a replicated cluster it is kAnyMember. Its name is empty if there is none.
KnownHolder FollowHolder(KnownHolder known, const StreamNeighbours::Others& others);

}  // namespace martlet::cluster
