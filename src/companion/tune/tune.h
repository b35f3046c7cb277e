// The three things that `martlet tune` can do with a plan.
#pragma once

#include <absl/status/statusor.h>

#include "companion/tune/planner.h"
#include "companion/tune/transaction.h"

namespace martlet::tune {

/// Tells old and new values.
absl::Status ShowPlan(const Request& request, host::Tree& tree, const Say& say);
/// Tells the same as a shell script.
absl::Status ShowScript(const Request& request, host::Tree& tree, const Say& say);
/// Makes the changes through an open transaction. If one fails, those of this call are undone.
absl::Status ApplyPlan(const Request& request, host::Tree& tree, Transaction& transaction,
                       const Say& say);

}  // namespace martlet::tune
