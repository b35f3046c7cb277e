// Tries the bucket of a configuration.
#pragma once

#include <martlet/options.h>

#include "companion/doctor/check_table.h"

namespace martlet::doctor {

/// It is in no table, because it concerns no setting of the host.
Result CheckBucket(const OffloadOptions& options);

}  // namespace martlet::doctor
