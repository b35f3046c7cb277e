// What each server and each account has stored, beside its limits.
#pragma once

#include <string>

#include "jetstream/engine_context.h"

namespace martlet::jetstream {

/// A JSON object for /diagz, from what the other members have last told. It has the 200 accounts
/// that are closest to a limit, and then the largest. On the first stream shard.
std::string DescribeStorage(EngineContext& engine);

}  // namespace martlet::jetstream
