// Returns to the previous binary if this one fails before it has taken over.
#pragma once

#include <string_view>

#include "handover/role.h"

namespace martlet::handover {

/// The time that a binary has to take over.
inline constexpr int kTakeOverSeconds = 30;
/// The time that the previous binary has after that. Then the process ends.
inline constexpr int kTakeBackSeconds = 120;
/// The longest that nobody hears of the server, with room for the two execs.
inline constexpr int kSilenceSeconds = kTakeOverSeconds + kTakeBackSeconds + 30;

/// From now on a crash, a lack of memory or the end of kTakeOverSeconds calls RollBack().
/// REQUIRES: the role is kTake; `argv` lives as long as the process; no thread has been started.
void ArmRollback(const Role& role, char* const* argv);

/// Executes the previous binary with the same record. Returns only if it is not armed, or the exec
/// has failed. Any thread and any signal handler may call it.
void RollBack(std::string_view reason);

/// The commit. It does not return if another thread is rolling back.
void DisarmRollback();

}  // namespace martlet::handover
