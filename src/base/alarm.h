// A deadline that holds even if every thread of the process is blocked.
#pragma once

#include <chrono>

namespace martlet::base {

/// Calls EndWithReason() from a signal handler after `delay`. A process has one alarm, which an
/// exec clears. `reason` lives as long as the process. False: the system has refused a timer.
///
/// Thread: the main one. Not for an embedded server, because it takes SIGURG.
bool SetAlarm(std::chrono::seconds delay, const char* reason);
void ClearAlarm();

}  // namespace martlet::base
