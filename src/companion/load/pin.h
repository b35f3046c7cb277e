// Threads of the load generator.
#pragma once

#include <functional>

#include "companion/load/plan.h"

namespace martlet::load {

/// The CPU seconds that the calling thread has used.
double ThreadCpuSeconds();

/// Runs `work` on a new thread, pinned to the plan's first CPU, and waits for it.
void OnThread(const Plan& plan, const std::function<void()>& work);

}  // namespace martlet::load
