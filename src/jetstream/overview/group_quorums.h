// Which of this server's groups would keep their quorum without it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "jetstream/overview/stop_check.h"
#include "jetstream/replication/cluster.h"

namespace martlet::jetstream {

/// The texts of AnswerOverview(), by position.
enum OverviewPart : uint8_t { kLedStreams, kMetaError, kUnhealthyGroups, kQueues, kOverviewParts };

/// "stream ORDERS of account APP"
std::string StreamLabel(std::string_view account, std::string_view name);

/// Adds the groups in which this server votes. `answers` are those of AnswerOverview(). Returns
/// false if a shard has not told its groups. It suspends the calling turn.
bool CheckGroups(Cluster& cluster, const Questions::Answers& answers, StopCheck& check);

/// The groups of this shard that cannot count on their replica here.
std::vector<GroupId> UnhealthyGroups(Cluster& cluster);

}  // namespace martlet::jetstream
