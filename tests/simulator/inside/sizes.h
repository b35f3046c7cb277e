// The sizes of blocks, journals, caches and Raft logs in a run.
#pragma once

#include "os/chance.h"

namespace martlet::simulator {

/// For all servers, before the first starts.
void PickSizes(Chance chance);

}  // namespace martlet::simulator
