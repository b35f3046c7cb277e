// Describes many streams, on whichever shards they are.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "jetstream/context.h"

namespace martlet::jetstream {

/// Runs on the stream's shard, but not in its turn: see Context::is_suspended().
using Describe = std::function<std::string(Stream& stream)>;

/// Returns a text for each name, or nothing if there is no such stream or its shard does not answer
/// within three seconds. It suspends the calling turn, but waits for a disk for a second at most:
/// such a stream is described as it is, with messages that may not be stored yet.
std::vector<std::optional<std::string>> Survey(Context& asker, const std::string& account,
                                               const std::vector<std::string>& names,
                                               const Describe& describe);

}  // namespace martlet::jetstream
