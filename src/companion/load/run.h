// Runs a plan and returns the results.
#pragma once

#include <functional>

#include <absl/status/statusor.h>

#include "companion/load/plan.h"
#include "companion/load/result.h"

namespace martlet::load {

/// Called at the end of each interval, on the calling thread or, while that waits, on a thread of
/// the run.
using OnInterval = std::function<void(const Interval&)>;

/// Asked now and then, on the calling thread: whether to give up.
using WhetherToStop = std::function<bool()>;

/// Runs `plan` to its end and returns the measurements. Blocks. Lost or changed messages are part
/// of the result. An error means that there was no valid run: no server, a refused connection, an
/// impossible plan, a lost connection, or `stop`, which only runs with messages check. The run
/// always removes everything that it has created on the server.
absl::StatusOr<Result> Run(const Plan& plan, const OnInterval& on_interval,
                           const WhetherToStop& stop = {});

}  // namespace martlet::load
