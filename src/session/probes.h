// Messages that are published to be traced, not to be delivered.
#pragma once

#include <cstdint>

#include "delivery/message.h"
#include "proto/trace_headers.h"
#include "session/vocabulary.h"

namespace martlet::session {

inline bool IsProbe(const Message& message, uint32_t number = 0) {
  const std::string_view block = message.payload_line(number).substr(0, message.header_bytes);
  return proto::MayAskForTrace(block) && proto::IsProbe(block);
}

/// Hands a run to `serve` without its probes: in one piece where there are none.
template <class Serve>
void WithoutProbes(const Message& run, Serve serve) {
  uint32_t start = 0;
  for (uint32_t i = 0; run.header_bytes > 0 && i < run.count; ++i) {
    if (!IsProbe(run, i)) [[likely]]
      continue;
    if (i > start) serve(run.Part(start, i - start));
    start = i + 1;
  }
  if (start == 0) return serve(run);
  if (start < run.count) serve(run.Part(start, run.count - start));
}

}  // namespace martlet::session
