// The metrics of held and dying messages.
#pragma once

#include <cstdint>
#include <vector>

#include "jetstream/overview/rows.h"
#include "jetstream/totals.h"
#include "metrics/exposition.h"

namespace martlet::jetstream {

/// The sums of the server. `rows` are all that it has.
void WriteQueueTotals(const std::vector<StreamRow>& rows, const Totals& totals,
                      metrics::Exposition& out);

/// Series for those consumers of `rows` that have order per key or dead letters. No label holds a
/// key, because publishers choose those.
void WriteQueueRows(const std::vector<StreamRow>& rows, int64_t now_ns, metrics::Exposition& out);

}  // namespace martlet::jetstream
