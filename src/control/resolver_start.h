// Loads the accounts of operator mode before the shards start.
#pragma once

#include <absl/status/status.h>

#include <martlet/options.h>

#include "accounts/catalog.h"
#include "base/log.h"

namespace martlet::control {

/// An error stops the start.
absl::Status LoadAccounts(const Options& options, accounts::Catalog& catalog, base::Log& log);

}  // namespace martlet::control
