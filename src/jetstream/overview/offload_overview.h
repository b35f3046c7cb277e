// Metrics and diagnoses of offloaded streams.
#pragma once

#include <vector>

#include "jetstream/overview/rows.h"
#include "metrics/diagnosis.h"
#include "metrics/exposition.h"

namespace martlet::jetstream {

/// `rows` are all of this server.
void WriteOffloadTotals(const std::vector<StreamRow>& rows, const Totals& totals,
                        metrics::Exposition& out);
void WriteOffloadRows(const std::vector<StreamRow>& rows, metrics::Exposition& out);

/// For the replicas of this server. It suspends the calling turn.
void DiagnoseOffload(EngineContext& engine, std::vector<metrics::Diagnosis>& out);

}  // namespace martlet::jetstream
