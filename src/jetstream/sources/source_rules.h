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

/// Whether the origin is read through an API, and not as a stream of this account and domain.
bool IsExternal(const Settings& settings, const StreamSource& source);
/// The first fault in `external` and `consumer`.
ApiError CheckExternal(const Settings& settings, const StreamSource& source);
/// How the deliver subjects for an external origin begin, up to their last token.
std::string DeliverPrefixOf(const StreamSource& source, bool is_mirror);
/// StreamSource::Key(); for an external origin with a hash of its API, as in the reference.
std::string PositionKey(const Settings& settings, const StreamSource& source);

}  // namespace martlet::jetstream
