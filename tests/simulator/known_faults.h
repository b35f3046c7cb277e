// The known faults of docs/compatibility.md that runs meet. Unless a run is strict, they do not
// fail it, so that they hide no others. Remove each with its fault.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <string>

#include "clients/message.h"
#include "world.h"

namespace martlet::simulator::known_faults {

inline bool PublishMayOvertakeNewStream(const World& world) {
  return !world.is_strict && !world.deployment.behind_gateway.empty();
}

/// A second answer, from a server that has got to the request only after the stream's deletion.
inline bool IsLateNotFound(const World& world, const Message& answer, Time asked_at) {
  return !world.is_strict && answer.Error() == kStreamNotFound && Now() < asked_at + kSecond / 2;
}

/// The note that asks the stream's leader to answer has met the pause of an upgrade in place.
inline bool CreationMayBeUnanswered(const World& world, const std::string& subject, Time asked_at) {
  return !world.is_strict && subject.starts_with("$JS.API.STREAM.CREATE.") &&
         std::ranges::any_of(world.upgrades,
                             [&](Time began) { return std::abs(began - asked_at) < kSecond / 4; });
}

inline bool WillMayBeLost(const World& world, Time due_at) {
  return !world.is_strict && !world.WasCalmAt(due_at);
}

}  // namespace martlet::simulator::known_faults
