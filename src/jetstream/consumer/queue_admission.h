// Whether a consumer may begin to use order per key or dead letters on this server.
#pragma once

#include <string_view>

#include "jetstream/api_error.h"
#include "jetstream/engine_context.h"

namespace martlet::jetstream {

/// Checks that all members of the cluster have the feature with that key, and then gives the store
/// the format that keeps earlier releases out. It may wait for the disk.
ApiError AdmitQueueFeature(EngineContext& engine, std::string_view key);

}  // namespace martlet::jetstream
