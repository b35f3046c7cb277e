// The diagnoses of what the server refuses.
#pragma once

#include <vector>

#include "metrics/diagnosis.h"
#include "monitor/snapshot.h"
#include "shard/shard.h"

namespace martlet::control {

/// Those of the last minute, and the limits of the whole server that are reached now, even if
/// nobody has tried lately.
std::vector<metrics::Diagnosis> DiagnoseRefusals(shard::Shared& shared,
                                                 const monitor::ServerSnapshot& server);

/// After a reload, which may have raised the limits.
void ForgetRefusals(shard::Shared& shared);

}  // namespace martlet::control
