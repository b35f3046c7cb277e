// Copies a stream with its consumers from a snapshot.
#pragma once

#include <cstdint>

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>

#include "companion/migrate/api.h"

namespace martlet::migrate {

/// Restores a snapshot of `stream` with this configuration, holding one window of it in memory.
/// `on_bytes` hears of each part. kAborted: another attempt may work.
absl::Status Transfer(Api& source, Api& target, const StreamFacts& stream, const JsonObject& config,
                      absl::FunctionRef<void(uint64_t bytes)> on_bytes);

}  // namespace martlet::migrate
