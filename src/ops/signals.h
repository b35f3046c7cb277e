// Signals as a descriptor for an event loop.
#pragma once

#include <cstdint>
#include <string_view>

#include <absl/status/statusor.h>

#include "base/unique_fd.h"

namespace martlet::ops {

/// Keeps HUP, TERM, USR1 and USR2 pending until the server watches them. Call it first: while the
/// configuration is read they would kill the process, or be lost if its pid is 1.
void DeferSignals();

/// Undoes that, for a command that waits for a server and must be stoppable meanwhile.
void AllowSignals();

/// Blocks the signals that the server handles (HUP, INT, QUIT, TERM, USR1, USR2, UpgradeSignal())
/// for this thread and all threads that it starts, and returns a non-blocking signalfd for them.
/// Call it before the first thread is started.
///
/// Signals that only carry information, but end a process without a handler, are ignored, as Go's
/// runtime does: PIPE, timers, I/O, limits of size and CPU time, power, real-time signals.
absl::StatusOr<base::UniqueFd> BlockAndWatchSignals();

/// Reads one pending signal. Returns 0 if there is none. `value` gets that of sigqueue(3), or 0.
int NextSignal(int signal_fd, uint32_t* value = nullptr);

/// Returns the name for the log line `Trapped "<name>" signal`: hangup, interrupt, quit,
/// terminated, user defined signal 1, 2.
std::string_view SignalName(int signal);

}  // namespace martlet::ops
