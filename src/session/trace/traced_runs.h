// Finds the messages that ask for a trace.
#pragma once

#include <cstdint>
#include <optional>

#include "delivery/message.h"
#include "proto/trace_headers.h"
#include "session/vocabulary.h"

namespace martlet::session {

inline std::optional<proto::TraceRequest> TraceRequestOf(const Message& message,
                                                         uint32_t number = 0) {
  const std::string_view block = message.payload_line(number).substr(0, message.header_bytes);
  return proto::MayAskForTrace(block) ? proto::ReadTraceRequest(block) : std::nullopt;
}

/// Hands the traced messages of a run to `trace` and the rest to `serve`, in their order: in one
/// piece where there are none.
template <class Serve, class Trace>
void SplitTraced(const Message& run, Serve serve, Trace trace) {
  uint32_t start = 0;
  for (uint32_t i = 0; run.header_bytes > 0 && i < run.count; ++i) {
    const std::optional<proto::TraceRequest> request = TraceRequestOf(run, i);
    if (!request) [[likely]]
      continue;
    if (i > start) serve(run.Part(start, i - start));
    trace(run.Part(i, 1), *request);
    start = i + 1;
  }
  if (start == 0) return serve(run);
  if (start < run.count) serve(run.Part(start, run.count - start));
}

}  // namespace martlet::session
