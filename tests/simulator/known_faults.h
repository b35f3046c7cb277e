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
  return !world.is_strict && world.deleted_at >= asked_at && answer.Error() == kStreamNotFound &&
         Now() < asked_at + kSecond / 2;
}

/// The note that asks a stream's only replica to answer has met the pause of an upgrade in place.
inline bool CreationMayBeUnanswered(const World& world, const std::string& subject, Time asked_at) {
  return !world.is_strict && subject.starts_with("$JS.API.STREAM.CREATE.R1_") &&
         std::ranges::any_of(world.upgrades,
                             [&](Time began) { return std::abs(began - asked_at) < kSecond / 4; });
}

/// A stalled route has brought an old copy of the creation to a new meta leader.
inline bool IsCreatedAgain(const World& world, const Message& info) {
  return !world.is_strict && !world.IsCalmSince(0) && info.Number("state.last_seq") == 0;
}

inline bool WillMayBeLost(const World& world, Time due_at) {
  return !world.is_strict && !world.WasCalmAt(due_at);
}

}  // namespace martlet::simulator::known_faults
