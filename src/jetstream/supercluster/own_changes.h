// Changes a stream of this cluster although no client of it has asked.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "jetstream/api_error.h"
#include "jetstream/context.h"
#include "jetstream/stream/stream_config.h"
#include "jetstream/stream_key.h"

namespace martlet::jetstream {

/// No `after`: the stream is deleted. No `before`: it is created. One that differs from `before` by
/// then stays as it is.
struct OwnChange {
  StreamKey key;
  std::shared_ptr<const StreamConfig> before;
  std::optional<StreamConfig> after = {};
  int64_t created_ns = 0;
};

/// For the leader of the directory, in the turn of the meta strand. It calls `done` on the first
/// engine, perhaps at once.
void ApplyOwnChange(EngineContext& engine, OwnChange change,
                    std::function<void(EngineContext&, const ApiError&)> done);

}  // namespace martlet::jetstream
