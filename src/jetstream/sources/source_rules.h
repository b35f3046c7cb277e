// The rules for mirrors and for the sources of a stream.
#pragma once

#include <set>
#include <string>
#include <string_view>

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
/// The streams of this account and domain that it mirrors or has as sources.
std::set<std::string> LocalOrigins(const Settings& settings, const StreamConfig& config);
/// Why a mirror of a stream of this account and domain may not answer its origin's direct gets,
/// whatever `mirror_direct` says. Empty: it may. REQUIRES: it is a mirror.
std::string_view WhyNoMirrorDirect(const Settings& settings, const StreamConfig& config);
/// The prefix of the API that has the origin.
std::string ApiPrefixOf(const Settings& settings, const StreamSource& source);
/// The first fault in `consumer`.
ApiError CheckNamedConsumer(const StreamSource& source, bool is_mirror);
/// The first fault in `external`.
ApiError CheckExternal(const Settings& settings, const StreamSource& source);
/// How the deliver subjects for an external origin begin, up to their last token.
std::string DeliverPrefixOf(const StreamSource& source, bool is_mirror);
/// StreamSource::Key(), with hashes of an external API and of a named consumer, as in the
/// reference. It stays as it was in the first cluster of the stream with that configuration.
std::string PositionKey(const Settings& settings, const StreamConfig& config,
                        const StreamSource& source);

}  // namespace martlet::jetstream
