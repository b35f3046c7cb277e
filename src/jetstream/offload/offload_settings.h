// What a stream's metadata says about offloading. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "jetstream/stream/stream_config.h"

namespace martlet::jetstream {

/// 0: nothing is to be uploaded.
int64_t OffloadAfterNs(const StreamConfig& config);
bool WantsRecall(const StreamConfig& config);

/// Names a bad value, or the setting that rules offloading out. Empty: there is none.
std::string CheckOffloadKeys(const StreamConfig& config);

}  // namespace martlet::jetstream
