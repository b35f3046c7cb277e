// What a connection says, as the protocol trace shows it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <martlet/options.h>

namespace martlet::delivery {

// Pure. Source: docs/spec/monitoring-and-logs.md section 4.

/// An operation that came.
std::string TraceIn(std::string_view verb, std::string_view argument = {});
/// A line that goes out, without its end.
std::string TraceOut(std::string_view line);

/// Which way a payload goes.
enum class Way : uint8_t { kIn, kOut };
/// A message's payload, as much of it as the options want to see; empty: nothing.
std::string TracePayload(Way way, std::string_view payload, size_t header_bytes,
                         const Options& options);

}  // namespace martlet::delivery
