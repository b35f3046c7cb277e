// Handles Ctrl-C and similar signals.
#pragma once

namespace martlet::cli {

/// From now on SIGINT, SIGTERM and SIGQUIT interrupt waiting functions and not the process. A
/// second signal ends the process.
void CatchInterrupts();

/// Whether one of these signals has arrived.
bool Interrupted();
/// Lets functions wait again, for cleaning up. The same signal once more still ends the process.
void ClearInterrupt();

/// The exit status that a shell reports for a program ended by SIGINT.
inline constexpr int kInterruptedStatus = 130;

}  // namespace martlet::cli
