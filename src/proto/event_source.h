// The server as its own events and answers name it.
#pragma once

#include <cstdint>
#include <string_view>

#include <martlet/options.h>

#include "json/writer.h"
#include "proto/server_info.h"

namespace martlet::proto {

/// Writes the members of the object `server`. `sequence` counts them; `now_ns` is the time since
/// 1970.
///
/// Source: docs/internals/spec/monitoring-and-logs.md section 5; reference ServerInfo in events.go.
void WriteEventSource(const Options& options, const ServerInfo& info, uint64_t sequence,
                      int64_t now_ns, json::Writer& json);

/// The member `feature_flags`: those of the reference, of which one can be set here.
void WriteFeatureFlags(const Options& options, json::Writer& json);

/// The member `name`, with `msgs` and `bytes`.
void WriteTraffic(std::string_view name, uint64_t messages, uint64_t bytes, json::Writer& json);

}  // namespace martlet::proto
