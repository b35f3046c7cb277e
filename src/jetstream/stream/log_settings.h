// What the configuration of a stream means for its log.
#pragma once

#include "jetstream/engine_context.h"
#include "jetstream/stream/stream_config.h"
#include "store/message_log.h"

namespace martlet::jetstream {

/// Not in a bucket, whose subjects bound its messages, and where most writes remove an old one.
inline bool PagesOldBlocks(const StreamConfig& config) {
  constexpr int64_t kHistoryMax = 64;
  return config.storage == Storage::kFile &&
         (config.max_messages_per_subject <= 0 || config.max_messages_per_subject > kHistoryMax);
}

/// `engine` is null for a log that no stream has yet.
void ConfigureLog(const StreamConfig& config, const EngineContext* engine, store::MessageLog& log);

}  // namespace martlet::jetstream
