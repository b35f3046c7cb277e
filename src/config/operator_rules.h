// Checks that the settings of operator mode fit together. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "config/config.h"

namespace martlet::config {

/// Returns the first fault in the reference's words, or an empty text. An operator must be valid at
/// `now`, in Unix seconds, unless `running` has the same one. Source: reference
/// validateTrustedOperatorsWithTimeCheck, validateResolverPreloads.
std::string CheckOperatorMode(const Config& config, const Options* running, int64_t now);

}  // namespace martlet::config
