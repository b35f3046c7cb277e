// The accounts whose streams this server keeps, but cannot serve.
#pragma once

#include <vector>

#include "jetstream/context.h"
#include "metrics/diagnosis.h"

namespace martlet::jetstream {

/// It asks all stream shards, so it yields.
void DiagnoseClosedAccounts(EngineContext& engine, std::vector<metrics::Diagnosis>& out);

}  // namespace martlet::jetstream
