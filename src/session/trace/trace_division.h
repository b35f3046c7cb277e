// Chooses the receivers of a traced message.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "session/trace/trace_part.h"

namespace martlet::session {

using TraceParts = std::map<unsigned, std::unique_ptr<TracePart>>;  // by shard

/// Makes the choices of Delivery::Publish(), PublishRouted() or PublishLinked(), as the origin
/// says. `queues` are the groups that a peer has named; nothing: all. `hops` counts the peers that
/// are asked for an event.
TraceParts DivideTrace(const subject::MatchResult& match, std::optional<std::string_view> queues,
                       const std::shared_ptr<const TracedMessage>& traced, ShardContext& context,
                       uint64_t& hops);

}  // namespace martlet::session
