// The rules for mirrors and for the sources of a stream.
#pragma once

#include "jetstream/api_error.h"
#include "jetstream/settings.h"
#include "jetstream/stream/stream_config.h"

namespace martlet::jetstream {

/// Returns the first fault in `mirror` and `sources`, and lets a mirror take over what it inherits.
/// Missing streams are allowed, but cycles are not.
///
/// Source: docs/internals/spec/jetstream-api.md section 3; reference checkStreamCfg.
ApiError CheckSources(const Settings& settings, const FindConfig& find, bool pedantic,
                      StreamConfig& config);

}  // namespace martlet::jetstream
