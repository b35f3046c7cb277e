// What happens to a deployment while its clients work.
#pragma once

#include "world.h"

namespace martlet::simulator {

/// Returns when the last fault has ended.
void InjectFaults(World& world, Chance& chance);

/// The run fails unless /healthz passes on all servers within a minute.
void AwaitHealth(World& world);

}  // namespace martlet::simulator
