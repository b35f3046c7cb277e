// The kinds of connections and state that not every binary can take over.
#pragma once

#include <cstdint>

namespace martlet::handover {

/// A set of the bits below. The check tells those of the next binary, and a record contains no
/// part that needs another one. A bit keeps its meaning for good.
using Features = uint64_t;

inline constexpr Features kWebsocket = 1U << 0U;
inline constexpr Features kTls = 1U << 1U;
inline constexpr Features kLeafLinks = 1U << 2U;
inline constexpr Features kRaftConnections = 1U << 3U;
inline constexpr Features kMqtt = 1U << 4U;
inline constexpr Features kGateways = 1U << 5U;
/// It uses the blocks of memory streams where they are; see jetstream::KeptMemory.
inline constexpr Features kMappedStreams = 1U << 8U;
/// It takes all recent message ids in chunks; see jetstream::RecentIds.
inline constexpr Features kIdChunks = 1U << 9U;
/// It keeps the queue groups of accounts apart; see subject/group_name.h.
inline constexpr Features kGroupsApart = 1U << 12U;
/// No binary has it: for a state that cannot be exported.
inline constexpr Features kNotExportable = Features{1} << 63U;

/// What this binary exports and imports.
inline constexpr Features kOwnFeatures = kGroupsApart | kIdChunks | kMappedStreams | kWebsocket |
                                         kTls | kLeafLinks | kRaftConnections | kMqtt | kGateways;

}  // namespace martlet::handover
