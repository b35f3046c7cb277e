// Asks one side what it has. A list is complete, or an error.
#pragma once

#include <string>
#include <vector>

#include <absl/status/statusor.h>

#include "companion/migrate/api.h"

namespace martlet::migrate {

/// Sorted.
absl::StatusOr<std::vector<std::string>> ReadStreamNames(Api& api);

/// In the order of `names`.
absl::StatusOr<std::vector<StreamFacts>> ReadStreams(Api& api,
                                                     const std::vector<std::string>& names,
                                                     bool with_gaps = false);

/// Fills in the consumers of each stream, sorted by name.
absl::Status ReadConsumers(Api& api, std::vector<StreamFacts>& streams);

/// Sends all requests, and returns the first error that is not `harmless`.
absl::Status PerformAll(Api& api, const std::vector<Request>& requests, uint64_t harmless = 0);

}  // namespace martlet::migrate
