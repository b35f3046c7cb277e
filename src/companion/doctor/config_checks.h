// The items of the checklist for production that a configuration alone decides.
#pragma once

#include <vector>

#include <martlet/options.h>

#include "companion/doctor/check_table.h"

namespace martlet::doctor {

/// They are in no table, because they concern no setting of the host.
std::vector<Result> CheckConfiguration(const Options& options);

}  // namespace martlet::doctor
