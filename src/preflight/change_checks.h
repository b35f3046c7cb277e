// What the next start would change about a running server.
#pragma once

#include <vector>

#include <martlet/options.h>

#include "metrics/diagnosis.h"

namespace martlet::preflight {

/// Adds the reasons why it would not return as the same member with the same streams. Pure, except
/// that it resolves the paths of the stores.
void CheckChanges(const Options& running, const Options& next,
                  std::vector<metrics::Diagnosis>& out);

}  // namespace martlet::preflight
