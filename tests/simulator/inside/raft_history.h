// One history of each Raft group, over all servers and their restarts. A step that breaks a rule
// of Raft fails the run at once, whether or not a client would notice.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "os/chance.h"
#include "os/host.h"
#include "raft/types.h"

namespace martlet::simulator {

/// Each cluster numbers its own groups.
using GroupKey = std::pair<char, raft::GroupId>;
/// Of the server that calls.
GroupKey OwnGroupKey(raft::GroupId group);

/// One with several voters that has elected a leader. Most are among those that commit the most.
std::optional<GroupKey> PickGroup(Chance& chance);
/// Where that group has last elected one.
Host& LeadingHost(const GroupKey& group);
/// The last entry with data up to an index. Replicas that agree in it must be equal.
uint64_t LastChange(const GroupKey& group, uint64_t index);

}  // namespace martlet::simulator
