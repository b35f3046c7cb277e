// Formats a connection's traffic for the protocol trace.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <martlet/options.h>

namespace martlet::delivery {

// Pure. Source: docs/internals/spec/monitoring-and-logs.md section 4.

/// An incoming operation.
std::string TraceIn(std::string_view verb, std::string_view argument = {});
/// An outgoing line, without its line end.
std::string TraceOut(std::string_view line);

/// Which way a payload goes.
enum class Way : uint8_t { kIn, kOut };
/// A message's payload, as much of it as the options want to see; empty: nothing.
std::string TracePayload(Way way, std::string_view payload, size_t header_bytes,
                         const Options& options);

}  // namespace martlet::delivery
