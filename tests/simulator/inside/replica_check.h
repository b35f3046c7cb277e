// Clients see only leaders. This looks into the other replicas too.
#pragma once

#include "../world.h"

namespace martlet::simulator {

/// Stops all servers. The run fails if two replicas have applied the same entries, and differ in a
/// message, a consumer or a setting.
void StopAndCompareReplicas(World& world, Chance& chance);

}  // namespace martlet::simulator
