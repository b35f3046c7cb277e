// Results as one JSON document.
#pragma once

#include <span>
#include <string>

#include "companion/load/result.h"
#include "companion/report/input.h"

namespace martlet::report {

/// One document with the schema "martlet-bench/1", without blanks, that ends with a newline.
///
/// Latencies are in nanoseconds. All other values have their unit in the name or beside them. A
/// latency has percentiles and all its buckets as [highest value, count] in ascending order, so
/// that the histogram can be restored. Within a schema, members may be added but never removed.
std::string ResultsJson(const Provenance& provenance, std::span<const load::Result> results);

}  // namespace martlet::report
