// Shows the simulator each step of each member. See base/simulator_hooks.h.
#pragma once

#include <cstdint>

#include "raft/core.h"
#include "raft/member_log.h"

namespace martlet::raft {

class Group;

enum class MemberStep : uint8_t {
  kOpened,
  kRan,      // raft-rs has returned, and the log has its changes
  kDecided,  // on a message, which may have to wait for the disk
  kSent,
  kApplied,
};

/// Only kDecided and kSent have a message.
[[gnu::weak]] void OnSimulatedStep(MemberStep step, const Group& group, const MemberLog& log,
                                   const PlainMessage* message);

inline void ShowStep(MemberStep step, const Group& group, const MemberLog& log,
                     const PlainMessage* message = nullptr) {
  if (OnSimulatedStep != nullptr) OnSimulatedStep(step, group, log, message);
}

}  // namespace martlet::raft
