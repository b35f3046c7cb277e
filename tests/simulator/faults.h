// What happens to a deployment while its clients work.
#pragma once

#include <vector>

#include <absl/functional/function_ref.h>

#include "world.h"

namespace martlet::simulator {

/// Returns when the last fault has ended.
void InjectFaults(World& world, Chance& chance);

/// Those servers lose power at the same moment, and start after `meanwhile`. Returns when the world
/// is calm again.
void CutPowerTogether(
    World& world, const std::vector<Node*>& nodes, absl::FunctionRef<void()> meanwhile = [] {});

/// The run fails unless /healthz passes on all servers within a minute.
void AwaitHealth(World& world);

}  // namespace martlet::simulator
