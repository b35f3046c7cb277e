// How a dead letter that a server wrote is told from a message that only looks like one. Pure.
#pragma once

#include <string_view>

namespace martlet::proto {

/// On its way, a dead letter has a reply subject with this prefix. No server takes a reply subject
/// under `$JS.` from a client.
inline constexpr std::string_view kDeadLetterReplyPrefix = "$JS.DLQ.";

/// The stream then stores it with this value of `Nats-Request-Info`. Streams remove that header
/// from what is published, also in earlier releases, so no publisher can have planted it.
inline constexpr std::string_view kDeadLetterInfo = R"({"dead_letter":true})";

}  // namespace martlet::proto
